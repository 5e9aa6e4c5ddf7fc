package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/big"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
)

// maxDecimalDigits limits the digits and the scale of a decimal, because converting one takes quadratic time.
const maxDecimalDigits = 1000

var errLongDecimal = fmt.Errorf("a decimal has more than %d digits", maxDecimalDigits)

// showDecimal shows a big-endian integer in two's complement, divided by 10^scale, with all its places.
func showDecimal(b []byte, scale int) (*ordered.Value, error) {
	if len(b) > maxDecimalDigits || scale > maxDecimalDigits || scale < -maxDecimalDigits {
		return nil, errLongDecimal
	}
	n, sign := new(big.Int).SetBytes(b), ""
	if len(b) > 0 && b[0] >= 0x80 {
		n, sign = n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(b))), n), "-"
	}
	digits := n.String()
	switch {
	case len(digits) > maxDecimalDigits:
		return nil, errLongDecimal
	case scale < 0:
		digits += "e" + strconv.Itoa(-scale)
	case scale > 0:
		digits = strings.Repeat("0", max(0, scale+1-len(digits))) + digits
		digits = digits[:len(digits)-scale] + "." + digits[len(digits)-scale:]
	}
	return jsonNumber(sign + digits), nil
}

// showBigDecimal shows a decimal that has its scale in the value: the integer as Avro bytes, then an Avro int.
func showBigDecimal(b []byte) (*ordered.Value, error) {
	if size, n := binary.Varint(b); n > 0 && size >= 0 && size < int64(len(b)-n) {
		integer, rest := b[n:n+int(size)], b[n+int(size):]
		if scale, n := binary.Varint(rest); n == len(rest) && scale == int64(int32(scale)) {
			return showDecimal(integer, int(scale))
		}
	}
	return nil, errors.New("the bytes of a big-decimal are not an integer and a scale")
}

// parseDecimal takes a number, or its digits in quotes. It never rounds.
func parseDecimal(n *node, v *ordered.Value) (any, error) {
	unscaled, ok := scaleNumber(v.Text, n.scale)
	if !ok || len(strings.TrimPrefix(unscaled.String(), "-")) > n.precision {
		return nil, mismatch(v, fmt.Sprintf("a number with at most %d digits before the point and %d after it",
			n.precision-n.scale, n.scale))
	}
	b := twosComplement(unscaled, n.fixedSize())
	if n.kind == "fixed" && len(b) != n.fixedSize() {
		return nil, mismatch(v, "a number that fits into "+n.size+" bytes")
	}
	return b, nil
}

func parseBigDecimal(v *ordered.Value) (any, error) {
	unscaled, scale, ok := splitNumber(v.Text)
	if !ok {
		return nil, mismatch(v, "a number")
	}
	b := twosComplement(unscaled, 0)
	return binary.AppendVarint(append(binary.AppendVarint(nil, int64(len(b))), b...), int64(scale)), nil
}

// splitNumber returns a decimal number as unscaled / 10^scale.
func splitNumber(text string) (unscaled *big.Int, scale int, ok bool) {
	mantissa, exponent, hasExponent := strings.Cut(strings.ToLower(text), "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	power, err := strconv.ParseInt(exponent, 10, 16)
	scale = len(fraction) - int(power)
	badExponent := hasExponent && err != nil
	tooLong := len(mantissa) > 2*maxDecimalDigits || max(scale, -scale) > maxDecimalDigits
	if badExponent || tooLong || strings.ContainsAny(fraction, "+-") {
		return nil, 0, false
	}
	unscaled, ok = new(big.Int).SetString(whole+fraction, 10)
	return unscaled, scale, ok
}

// scaleNumber returns a decimal number times 10^scale, if that is a whole number.
func scaleNumber(text string, scale int) (*big.Int, bool) {
	n, has, ok := splitNumber(text)
	if !ok || has == scale {
		return n, ok
	}
	power := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(scale-has, has-scale))), nil)
	if scale > has {
		return n.Mul(n, power), true
	}
	n, rest := n.QuoRem(n, power, new(big.Int))
	return n, rest.Sign() == 0
}

// twosComplement returns n in as few bytes as possible, but at least size.
func twosComplement(n *big.Int, size int) []byte {
	if n.Sign() >= 0 {
		return n.FillBytes(make([]byte, max(size, n.BitLen()/8+1)))
	}
	b := twosComplement(new(big.Int).Not(n), size)
	for i := range b {
		b[i] = ^b[i]
	}
	return b
}
