package savings

import (
	"math"
	"testing"
)

func TestMoneyShowsNoNegativeZero(t *testing.T) {
	for amount, want := range map[float64]string{
		math.Copysign(0, -1): "0.00", -1e-17: "0.00", 1e-17: "0.00", -1e-9: "-0.000000001", 4e-7: "0.00000040", -1.5: "-1.50",
	} {
		if got := Money(amount); got != want {
			t.Errorf("Money(%g): got %s, want %s", amount, got, want)
		}
	}
}
