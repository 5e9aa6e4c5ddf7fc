package api

import (
	"fmt"
	"strconv"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/controller"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// invalidRequestText is Kafka's standard message for INVALID_REQUEST.
const invalidRequestText = "This most likely occurs because of a request being malformed by the client library or the " +
	"message was sent to an incompatible broker. See the broker logs for more details."

// An apiError is the error code and message for one item of a request.
type apiError struct {
	code errcode.Code
	text string
}

func apiErrorf(code errcode.Code, format string, args ...any) *apiError {
	return &apiError{code, fmt.Sprintf(format, args...)}
}

// handleDescribeConfigs lists the configs of each resource with value, source and synonyms. An unknown resource type
// fails the whole request.
func handleDescribeConfigs(b *Node, r *request.Request) {
	req := r.Body.(*message.DescribeConfigsRequest)
	resp := message.NewDescribeConfigsResponse()
	malformed := false
	for _, res := range req.Resources {
		malformed = malformed || !config.ResourceType(res.ResourceType).Known()
	}
	for i := range req.Resources {
		res := &req.Resources[i]
		result := message.DescribeConfigsResult{ResourceType: res.ResourceType, ResourceName: res.ResourceName}
		text := ""
		if malformed {
			result.ErrorCode, text = int16(errcode.InvalidRequest), invalidRequestText
		} else if all, refused := b.describeResource(res); refused != nil {
			result.ErrorCode, text = int16(refused.code), refused.text
		} else {
			result.Configs = configResults(all, req.IncludeSynonyms, req.IncludeDocumentation)
		}
		result.ErrorMessage = &text
		resp.Results = append(resp.Results, result)
	}
	r.Respond(resp)
}

func (b *Node) describeResource(res *message.DescribeConfigsResource) ([]config.Description, *apiError) {
	img := b.Image()
	layers := b.Config()
	only := config.OnlyNames(res.ConfigurationKeys)
	resource := config.Resource{Type: config.ResourceType(res.ResourceType), Name: res.ResourceName}
	overrides := img.Configs(resource)
	name := res.ResourceName
	switch resource.Type {
	case config.TopicResource:
		if why := controller.ValidateTopicName(name); why != "" {
			return nil, apiErrorf(errcode.InvalidTopicException, "%s", why)
		}
		if img.Topic(name) == nil {
			return nil, apiErrorf(errcode.UnknownTopicOrPartition, "")
		}
		return layers.DescribeTopic(overrides, only), nil
	case config.BrokerResource:
		if name == "" {
			return layers.DescribeClusterDefault(only), nil
		}
		if refused := b.checkOwnID(name, " or empty string,"); refused != nil {
			return nil, refused
		}
		return layers.DescribeBroker(only), nil
	case config.BrokerLoggerResource:
		if name == "" {
			return nil, apiErrorf(errcode.InvalidRequest, "Broker id must not be empty")
		}
		if refused := b.checkOwnID(name, ""); refused != nil {
			return nil, refused
		}
		return describeLoggers(loggers.Of(b.Logger), only), nil
	case config.ClientMetricsResource:
		if name == "" {
			return nil, apiErrorf(errcode.InvalidRequest, "Client metrics subscription name must not be empty")
		}
		return layers.DescribeClientMetrics(overrides, only), nil
	default:
		if name == "" {
			return nil, apiErrorf(errcode.InvalidRequest, "Group name must not be empty")
		}
		return layers.DescribeGroup(overrides, only), nil
	}
}

// checkOwnID rejects the id of another broker: each broker knows only its own configs.
func (b *Node) checkOwnID(name, orElse string) *apiError {
	id, err := strconv.ParseInt(name, 10, 32)
	switch {
	case err != nil:
		return apiErrorf(errcode.InvalidRequest, "Broker id must be an integer, but it is: %s", name)
	case int32(id) != b.NodeID:
		return apiErrorf(errcode.InvalidRequest, "Unexpected broker id, expected %d%s but received %s", b.NodeID,
			orElse, name)
	}
	return nil
}

// configResults converts config descriptions for the response. Sensitive values are null, and so is documentation that
// was not requested.
func configResults(all []config.Description, synonyms, documentation bool) []message.DescribeConfigsResourceResult {
	out := make([]message.DescribeConfigsResourceResult, 0, len(all))
	for _, d := range all {
		c := message.DescribeConfigsResourceResult{Name: d.Name, Value: d.Value, ReadOnly: d.ReadOnly,
			ConfigSource: int8(d.Source), IsSensitive: d.Sensitive, ConfigType: int8(d.Type())}
		if synonyms {
			for _, s := range d.Synonyms {
				c.Synonyms = append(c.Synonyms,
					message.DescribeConfigsSynonym{Name: s.Name, Value: s.Value, Source: int8(s.Source)})
			}
		}
		if documentation || d.Source == config.DynamicLoggerSource { // Kafka always sends an empty text for loggers
			c.Documentation = new(d.Documentation())
		}
		out = append(out, c)
	}
	return out
}
