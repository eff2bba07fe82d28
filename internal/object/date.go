package object

import (
	"net/http"
	"strings"
	"time"
)

// ParseDate parses an HTTP-date in one of its three forms (RFC 9110 §5.6.7), and returns false for anything
// else. http.ParseTime accepts more, such as an hour with one digit or several spaces.
func ParseDate(s string) (time.Time, bool) {
	if t, ok := parseUsualDate(s); ok {
		return t, true
	}
	if n := len(s) - len("GMT"); n > 0 && strings.EqualFold(s[n:], "GMT") {
		s = s[:n] + "GMT"
	}
	_, written, _ := strings.Cut(s, " ") // a wrong day of the week is accepted
	for _, layout := range [...]string{http.TimeFormat, time.RFC850, time.ANSIC} {
		t, err := time.Parse(layout, s)
		if err != nil {
			continue
		}
		_, again, _ := strings.Cut(t.Format(layout), " ")
		return t.UTC(), strings.EqualFold(written, again)
	}
	return time.Time{}, false
}

const monthNames = "JanFebMarAprMayJunJulAugSepOctNovDec"

// AppendDate appends a time as an HTTP date. It is faster than Time.AppendFormat, which parses its layout each time.
func AppendDate(dst []byte, at time.Time) []byte {
	at = at.UTC()
	year, month, day := at.Date()
	if year < 0 || year > 9999 {
		return at.AppendFormat(dst, http.TimeFormat)
	}
	hour, minute, second := at.Clock()
	dst = append(dst, http.TimeFormat...)
	text := dst[len(dst)-len(http.TimeFormat):]
	put := func(i, n int) { text[i], text[i+1] = '0'+byte(n/10), '0'+byte(n%10) }
	copy(text, at.Weekday().String()[:3])
	put(5, day)
	copy(text[8:], month.String()[:3])
	put(12, year/100)
	put(14, year%100)
	put(17, hour)
	put(20, minute)
	put(23, second)
	return dst
}

// parseUsualDate parses an HTTP date if it is exactly as AppendDate writes it. It is faster than time.Parse.
func parseUsualDate(text string) (at time.Time, ok bool) {
	if len(text) != len(http.TimeFormat) {
		return time.Time{}, false
	}
	get := func(i int) int { return int(text[i]-'0')*10 + int(text[i+1]-'0') }
	month := time.Month(strings.Index(monthNames, text[8:11])/3 + 1)
	at = time.Date(get(12)*100+get(14), month, get(5), get(17), get(20), get(23), 0, time.UTC)
	var again [len(http.TimeFormat)]byte
	if string(AppendDate(again[:0], at)) != text { // this finds all invalid characters and numbers
		return time.Time{}, false
	}
	return at, true
}
