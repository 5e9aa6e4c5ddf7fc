package stream_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/stream"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A wideRow has an outline of more than 1,000 bytes, with T at its third level.
type wideRow[T any] struct {
	OrderNumber, Currency, FinancialStatus, FulfillmentStatus, SourceName, CancelReason, DiscountCode, PaymentGateway string
	TrackingNumber, ShippingMethod, CheckoutToken, ReferringSite, LandingSite, CustomerNote, BrowserAddress           string
	ConfirmationNumber, PurchaseOrderNumber, PaymentTerms, CustomerLocale, PresentmentCurrency, ProcessingMethod      string

	Customer struct{ FirstName, LastName, EmailAddress, PhoneNumber, MarketingConsent, TaxExemption, LoyaltyLevel string }
	Billing  struct{ BillingName, BillingCompany, BillingStreet, BillingCity, BillingProvince, BillingCountry string }
	Shipping struct{ ShippingName, ShippingCompany, ShippingStreet, ShippingCity, ShippingProvince, ShippingCountry string }
	Lines    []struct{ ProductNumber, VariantNumber, ProductTitle, VariantTitle, VendorName, FulfillmentService string }
	Refunds  []struct{ RefundNumber, RefundReason, RefundCurrency, RestockingType, RestockingLocation, ApprovedBy string }
	Payments []struct{ AuthorizationCode, ProcessorReference, CardIssuingCountry, VerificationResult, StatementText string }
	Parcels  []struct{ CarrierIdentifier, CarrierServiceLevel, WarehouseIdentifier, CustomsDeclaration, DeliveryNote string }
	Totals   struct{ Net T }
}

// wideSummer is summer for wide rows, in the last of some stores.
func wideSummer[T any](stores int, sum func(*T) *int64, opts ...stream.Option) *stream.App {
	app := stream.New("app", opts...)
	in := stream.From[string, string](app, "in")
	for i := range stores - 1 {
		stream.Fold(in, fmt.Sprint("other", i), func(row wideRow[total], _ string) wideRow[total] { return row })
	}
	sums := stream.Fold(in, "sums", func(row wideRow[T], _ string) wideRow[T] { *sum(&row.Totals.Net) += 10; return row })
	stream.MapValues(sums.Changes(), func(_ string, row wideRow[T]) (string, bool) {
		return fmt.Sprint(*sum(&row.Totals.Net)), true
	}).To("out")
	return app
}

func centsOfTotal(r *total) *int64           { return &r.Cents }
func centsOfAdded(r *addedField) *int64      { return &r.Cents }
func amountOfRenamed(r *renamedField) *int64 { return &r.Amount }

func TestARenamedFieldOfALargeRowIsRefused(t *testing.T) {
	for _, stores := range []int{1, 5, 40} {
		t.Run(fmt.Sprint(stores), func(t *testing.T) {
			inCluster(t, 1, func(t *testing.T, c *cluster) {
				c.sendHundred()
				c.runFor(wideSummer(stores, centsOfTotal), time.Second)
				c.sendHundred()
				require.ErrorContains(t, c.run(wideSummer(stores, amountOfRenamed)).failure(t),
					`lost the fields ["Totals.Net.Cents"] and gained ["Totals.Net.Amount"]`)
				c.runFor(wideSummer(stores, centsOfAdded), time.Second)
				require.Equal(t, "2000", c.lastSum())
				require.Empty(t, c.warnings())
			})
		})
	}
}

// The other notes of 90 stores leave room only for digests.
func TestARowWithoutRoomForItsOutlineMustNotChange(t *testing.T) {
	wiretest.LongTest(t)
	const stores = 90
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.sendHundred()
		c.runFor(wideSummer(stores, centsOfTotal), time.Second)
		c.runFor(wideSummer(stores, func(r *renamedType) *int64 { return &r.Cents }), time.Second)
		c.sendHundred()
		require.ErrorContains(t, c.run(wideSummer(stores, amountOfRenamed)).failure(t), "too large to compare")
		require.ErrorContains(t, c.run(wideSummer(stores, centsOfAdded)).failure(t), "stream.Codec(producer.JSON[T], consumer.JSON[T])")

		codec := stream.Codec(producer.JSON[wideRow[addedField]], consumer.JSON[wideRow[addedField]])
		c.runFor(wideSummer(stores, centsOfAdded, codec), time.Second)
		c.runFor(wideSummer(stores, centsOfAdded), time.Second)
		require.Equal(t, "2000", c.lastSum())
		require.Empty(t, c.warnings())
	})
}

func TestARenamedFieldIsRefusedAmongManyStores(t *testing.T) {
	wiretest.LongTest(t)
	for _, stores := range []int{130, 200} {
		inCluster(t, 1, func(t *testing.T, c *cluster) {
			c.send("in", "k", "v")
			c.runFor(wideSummer(stores, centsOfTotal), time.Second)
			require.ErrorContains(t, c.run(wideSummer(stores, amountOfRenamed)).failure(t), `the store "sums" has rows`)
			c.send("in", "k", "v")
			c.runFor(wideSummer(stores, centsOfTotal), time.Second)
			require.Equal(t, "20", c.lastSum())
			require.Empty(t, c.warnings())
		})
	}
}

// The names of the stores alone fill the commit.
func TestACommitWithoutRoomForDigestsIsAWarning(t *testing.T) {
	inCluster(t, 1, func(t *testing.T, c *cluster) {
		c.send("in", "k", "v")
		c.runFor(wideSummer(270, centsOfTotal), time.Second)
		c.runFor(wideSummer(270, centsOfTotal), time.Second)
		require.Contains(t, fmt.Sprint(c.warnings()), "no room to describe the stored types")
	})
}
