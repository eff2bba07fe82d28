package mp4_test

import (
	"bytes"
	"slices"
	"testing"
)

func TestPicturesOfAnAudioFileAreNoVideo(t *testing.T) {
	cover := with("vide", "stsz", 0, 5, 1)
	chapters := change("soun", "trak", func(body []byte) []byte { return box("trak", body, box("tref", box("chap", words(1)))) })
	for name, f := range map[string]film{"cover art": cover, "chapters": chapters} {
		f.VideoType = "jpeg"
		if x := readFile(t, f.File()); x.Video != nil || x.Audio == nil {
			t.Errorf("with %s, the index is %+v", name, x)
		}
	}
}

func TestEnabledTrackIsPreferred(t *testing.T) {
	f := change("vide", "trak", func(body []byte) []byte {
		disabled := bytes.Replace(body, []byte("tkhd\x00\x00\x00\x03"), []byte("tkhd\x00\x00\x00\x02"), 1)
		return slices.Concat(box("trak", bytes.Replace(disabled, []byte("avc1"), []byte("avc3"), 1)), box("trak", body))
	})
	if codecs := readFile(t, f.File()).Video.Codecs; codecs != "avc1.64001f" {
		t.Errorf("the video is %s", codecs)
	}
}
