package compress

import "strings"

// unlisted is the weight of a coding that Accept-Encoding does not name. Weights are in thousandths.
const unlisted = -1

// negotiate returns the index of the offered encoding that an Accept-Encoding prefers, or -1 for the
// source (RFC 9110 §12.5.3). Of equal weights the first offer wins, and the source comes last. A
// client that accepts nothing gets the source too.
func negotiate(accept string, offers []string) int {
	best, bestWeight := -1, 0
	for i, offer := range offers {
		if w := weightOf(accept, offer); w > bestWeight {
			best, bestWeight = i, w
		}
	}
	if best >= 0 && weightOf(accept, "identity") > bestWeight {
		return -1
	}
	return best
}

// weightOf returns the weight that accept gives to a coding, by its name or by "*".
func weightOf(accept, coding string) int {
	weight := unlisted
	for item := range strings.SplitSeq(accept, ",") {
		name, parameter, _ := strings.Cut(item, ";")
		name = strings.TrimSpace(name)
		if strings.EqualFold(name, coding) || coding == "gzip" && strings.EqualFold(name, "x-gzip") {
			return parseWeight(parameter)
		}
		if name == "*" {
			weight = parseWeight(parameter)
		}
	}
	return weight
}

// parseWeight reads a parameter such as "q=0.5" (RFC 9110 §12.4.2). An invalid one refuses the coding.
func parseWeight(parameter string) int {
	parameter = strings.TrimSpace(parameter)
	if parameter == "" {
		return 1000
	}
	name, value, _ := strings.Cut(parameter, "=")
	whole, fraction, _ := strings.Cut(value, ".")
	if name != "q" && name != "Q" || whole != "0" && whole != "1" || len(fraction) > 3 {
		return 0
	}
	weight, unit := 1000*int(whole[0]-'0'), 100
	for _, digit := range []byte(fraction) {
		if digit < '0' || digit > '9' {
			return 0
		}
		weight, unit = weight+unit*int(digit-'0'), unit/10
	}
	if weight > 1000 {
		return 0
	}
	return weight
}
