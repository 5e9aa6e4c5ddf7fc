package when

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Int parses a whole number that fits into a signed integer of so many bits. It is always decimal: 010 is ten.
// Commas may stand between thousands only (1,000), and underscores between any digits (1_000).
func Int(text string, bits int) (int64, error) {
	plain, err := wholeNumber(text)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseInt(plain, 10, bits)
	if err != nil {
		most := int64(math.MaxInt64 >> (64 - bits))
		return 0, fmt.Errorf("%s is out of range: expected a number from %d to %d", quote(text), -most-1, most)
	}
	return n, nil
}

// Uint is Int for an unsigned integer.
func Uint(text string, bits int) (uint64, error) {
	plain, err := wholeNumber(text)
	if err != nil {
		return 0, err
	}
	n, err := strconv.ParseUint(plain, 10, bits)
	if err != nil {
		most := uint64(math.MaxUint64) >> (64 - bits)
		return 0, fmt.Errorf("%s is out of range: expected a number from 0 to %d", quote(text), most)
	}
	return n, nil
}

// Float parses a finite number in the forms of Decimal.
func Float(text string) (float64, error) {
	plain, err := Decimal(text)
	if err != nil {
		return 0, err
	}
	f, err := strconv.ParseFloat(plain, 64)
	if err != nil {
		return 0, fmt.Errorf("%s is out of range: expected a number from -1e308 to 1e308", quote(text))
	}
	return f, nil
}

// ErrComma is wrapped by the error for digits with a comma that does not separate thousands, such as 1,5.
var ErrComma = errors.New("commas stand only between thousands, as in 1,000; a fraction has a point, as in 1.5")

// Decimal returns a number without its separators and plus sign, for strconv or math/big. The part before the point
// has the forms of Int. A fraction and an exponent may follow: 1,000.5 or 1e6.
func Decimal(text string) (string, error) {
	if isDigits(text) { // a dump has three such numbers in each record
		return text, nil
	}
	s := strings.TrimSpace(text)
	sign, s := cutSign(s)
	mantissa, exponent, hasExponent := strings.Cut(strings.ToLower(s), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	digits := strings.ReplaceAll(strings.ReplaceAll(whole, ",", ""), "_", "")
	_, power := cutSign(exponent)
	switch {
	case !isDigits(digits + strings.ReplaceAll(fraction, ",", "")), hasExponent && !isDigits(power),
		strings.Contains(whole, "_") && (strings.Contains("_"+whole+"_", "__") || strings.Contains(whole, ",")):
		return "", fmt.Errorf("%s is not a number: expected decimal digits, as in 1000 or 2.5", quote(text))
	case strings.Contains(fraction, ",") || !separatesThousands(whole):
		return "", fmt.Errorf("%s is not a number: %w", quote(text), ErrComma)
	}
	return sign + digits + s[len(whole):], nil
}

func wholeNumber(text string) (string, error) {
	plain, err := Decimal(text)
	if errors.Is(err, ErrComma) {
		return "", fmt.Errorf("%s is not a whole number: commas stand only between thousands, as in 1,000", quote(text))
	}
	if err != nil || !isDigits(strings.TrimPrefix(plain, "-")) {
		return "", fmt.Errorf("%s is not a whole number: expected decimal digits, as in 1000", quote(text))
	}
	return plain, nil
}

// cutSign returns "-" or nothing, and the text after the sign.
func cutSign(s string) (sign, rest string) {
	if rest, negative := strings.CutPrefix(s, "-"); negative {
		return "-", rest
	}
	return "", strings.TrimPrefix(s, "+")
}

// separatesThousands reports whether each comma in a run of digits is followed by a group of three.
func separatesThousands(digits string) bool {
	first, rest, found := strings.Cut(digits, ",")
	if !found {
		return true
	}
	for group := range strings.SplitSeq(rest, ",") {
		if len(group) != 3 {
			return false
		}
	}
	return len(first) >= 1 && len(first) <= 3 && first[0] != '0' // 0,500 is a half
}
