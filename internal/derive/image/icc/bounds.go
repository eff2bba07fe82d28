package icc

import "encoding/binary"

// The library allocates what a profile claims, and needs quadratic time for a curve. These limits bound both.
const (
	maxProfileBytes = 4 << 20
	maxTags         = 256
	maxCurvePoints  = 4096
	headerBytes     = 128
)

// number reads a 32-bit number, or gives 0 beyond the end of data.
func number(data []byte, at int64) int64 {
	if at+4 > int64(len(data)) {
		return 0
	}
	return int64(binary.BigEndian.Uint32(data[at:]))
}

// isBounded reports whether all sizes that profile claims are within the limits.
func isBounded(profile []byte) bool {
	size, tags := int64(len(profile)), number(profile, headerBytes)
	tableEnd := headerBytes + 4 + 12*tags
	if size > maxProfileBytes || tags > maxTags || tableEnd > size {
		return false
	}
	for at := int64(headerBytes + 4); at < tableEnd; at += 12 {
		start, length := number(profile, at+4), number(profile, at+8)
		if start+length > size || !isTagBounded(profile[start:start+length]) {
			return false
		}
	}
	return true
}

// isTagBounded checks the types of ICC.1:2022, section 10, that have curves or tables.
func isTagBounded(tag []byte) bool {
	if len(tag) < 12 {
		return true
	}
	fewChannels := tag[8] <= 4 && tag[9] <= 4
	switch string(tag[:4]) {
	case "curv":
		return areCurvesBounded(tag, 0, 1)
	case "mft1":
		return fewChannels
	case "mft2":
		points := number(tag, 48)
		return fewChannels && points>>16 <= maxCurvePoints && points&0xffff <= maxCurvePoints
	case "mAB ", "mBA ":
		return fewChannels && areCurvesBounded(tag, number(tag, 12), 4) &&
			areCurvesBounded(tag, number(tag, 20), 4) && areCurvesBounded(tag, number(tag, 28), 4)
	}
	return true
}

// areCurvesBounded checks up to n curves that follow each other in tag.
func areCurvesBounded(tag []byte, at int64, n int) bool {
	parameters := [...]int64{1, 3, 4, 5, 7}
	for ; n > 0 && at+12 <= int64(len(tag)); n-- {
		switch count := number(tag, at+8); string(tag[at : at+4]) {
		case "curv":
			if count > maxCurvePoints {
				return false
			}
			at += (12 + 2*count + 3) &^ 3
		case "para":
			at += 12 + 4*parameters[min(count>>16, 4)]
		default:
			return true
		}
	}
	return true
}
