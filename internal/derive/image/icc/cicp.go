package icc

import (
	"encoding/binary"
	"math"
)

// FromCICP returns a profile for the code points of ITU-T H.273, which AVIF and PNG files can have instead of one.
// It returns nil for sRGB. It knows the primaries of BT.2020 and Display P3, and the curves that are a plain gamma.
// Other values count as those of sRGB, so high dynamic range is not mapped.
func FromCICP(primaries, transfer int) []byte {
	// XYZ of red, green and blue, adapted to D50.
	colors, wide := [9]float64{0.43607, 0.22249, 0.01392, 0.38515, 0.71687, 0.09708, 0.14307, 0.06061, 0.71410}, true
	switch primaries {
	case 9:
		colors = [9]float64{0.67348, 0.27904, -0.00194, 0.16567, 0.67534, 0.02998, 0.12505, 0.04561, 0.79684}
	case 12:
		colors = [9]float64{0.51512, 0.24120, -0.00105, 0.29198, 0.69225, 0.04189, 0.15710, 0.06657, 0.78407}
	default:
		wide = false
	}
	if gamma, ok := map[int]float64{4: 2.2, 5: 2.8, 8: 1}[transfer]; ok {
		return matrixProfile(colors, appendFixed([]byte("para\x00\x00\x00\x00\x00\x00\x00\x00"), gamma))
	}
	if !wide {
		return nil
	}
	curve := []byte("para\x00\x00\x00\x00\x00\x03\x00\x00")
	return matrixProfile(colors, appendFixed(curve, 2.4, 1/1.055, 0.055/1.055, 1/12.92, 0.04045))
}

func matrixProfile(colors [9]float64, curve []byte) []byte {
	xyz := func(i int) []byte { return appendFixed([]byte("XYZ \x00\x00\x00\x00"), colors[3*i:3*i+3]...) }
	return writeProfile("mntrRGB XYZ ",
		tag{"rXYZ", xyz(0)}, tag{"gXYZ", xyz(1)}, tag{"bXYZ", xyz(2)},
		tag{"rTRC", curve}, tag{"gTRC", curve}, tag{"bTRC", curve})
}

type tag struct {
	name string
	data []byte // a multiple of 4 bytes
}

// writeProfile returns a profile of version 4. kind is its class, its colour space and its connection space.
func writeProfile(kind string, tags ...tag) []byte {
	profile := make([]byte, headerBytes)
	copy(profile[8:], "\x04\x00\x00\x00"+kind)
	copy(profile[36:], "acsp")
	copy(profile[68:], appendFixed(nil, 0.9642, 1, 0.8249))
	profile = binary.BigEndian.AppendUint32(profile, uint32(len(tags)))
	var body []byte
	for _, t := range tags {
		profile = append(profile, t.name...)
		profile = binary.BigEndian.AppendUint32(profile, uint32(headerBytes+4+12*len(tags)+len(body)))
		profile = binary.BigEndian.AppendUint32(profile, uint32(len(t.data)))
		body = append(body, t.data...)
	}
	profile = append(profile, body...)
	binary.BigEndian.PutUint32(profile, uint32(len(profile)))
	return profile
}

// appendFixed appends numbers with 16 bits after the point.
func appendFixed(data []byte, numbers ...float64) []byte {
	for _, v := range numbers {
		data = binary.BigEndian.AppendUint32(data, uint32(int32(math.Round(v*65536))))
	}
	return data
}
