package video

import (
	"bytes"
	"fmt"
	"math"
	"slices"
	"time"

	"rookery/internal/auth"
	"rookery/internal/derive/video/mp4"
)

const playlistType = "application/vnd.apple.mpegurl"

// playlist writes the playlists of one version of a file (RFC 8216).
type playlist struct {
	index     *mp4.Index
	version   string
	versionID string // S3's; "" for the current version
}

func (p *playlist) reference(what part, track string, number int) string {
	return address{part: what, version: p.version, track: track, number: int64(number)}.reference(p.versionID)
}

// isIndependent reports whether each segment of a track can be decoded alone. Transcoded ones always can.
func (p *playlist) isIndependent(track string) bool {
	return track != trackVideo || p.index.Video.Independent()
}

func header(isIndependent bool) []byte {
	text := []byte("#EXTM3U\n#EXT-X-VERSION:7\n")
	if isIndependent {
		text = append(text, "#EXT-X-INDEPENDENT-SEGMENTS\n"...)
	}
	return text
}

func (p *playlist) master(streams []stream) []byte {
	text := header(!slices.ContainsFunc(streams, func(s stream) bool { return !p.isIndependent(s.name) }))
	video, audio := p.index.Video, p.index.Audio
	var sound stream
	if video != nil && audio != nil {
		sound = remuxed(trackAudio, audio)
		text = append(text, `#EXT-X-MEDIA:TYPE=AUDIO,GROUP-ID="audio",NAME="audio",DEFAULT=YES,AUTOSELECT=YES,`...)
		text = fmt.Appendf(text, `CHANNELS="%d",URI="%s"`+"\n", audio.Channels, p.reference(partMedia, trackAudio, 0))
	}
	for _, s := range streams {
		text = fmt.Appendf(text, "#EXT-X-STREAM-INF:BANDWIDTH=%d", max(1, s.peak+sound.peak))
		if s.average > 0 {
			text = fmt.Appendf(text, ",AVERAGE-BANDWIDTH=%d", s.average+sound.average)
		}
		if sound.name != "" {
			text = fmt.Appendf(text, `,CODECS="%s,%s",AUDIO="audio"`, s.codecs, sound.codecs)
		} else {
			text = fmt.Appendf(text, `,CODECS="%s"`, s.codecs)
		}
		if video != nil {
			text = fmt.Appendf(text, ",RESOLUTION=%dx%d,FRAME-RATE=%.3f%s",
				s.width, s.height, video.FrameRate(), videoRange(video.HDR))
		}
		text = fmt.Appendf(text, "\n%s\n", p.reference(partMedia, s.name, 0))
	}
	return text
}

func videoRange(hdr mp4.HDR) string {
	switch hdr {
	case "":
		return ""
	case mp4.HLG:
		return ",VIDEO-RANGE=HLG"
	default:
		return ",VIDEO-RANGE=PQ"
	}
}

func (p *playlist) media(track string) []byte {
	cuts := trackOf(p.index, track).Cuts
	longest := time.Second
	for _, c := range cuts {
		longest = max(longest, c.Duration)
	}
	text := fmt.Appendf(header(p.isIndependent(track)),
		"#EXT-X-TARGETDURATION:%.0f\n#EXT-X-PLAYLIST-TYPE:VOD\n#EXT-X-MAP:URI=\"%s\"\n",
		math.Ceil(longest.Seconds()), p.reference(partInit, track, 0))
	for n, c := range cuts {
		text = fmt.Appendf(text, "#EXTINF:%.6f,\n%s\n", c.Duration.Seconds(), p.reference(partSegment, track, n))
	}
	return append(text, "#EXT-X-ENDLIST\n"...)
}

// maxPlaylistBytes limits a playlist with credentials, which is in memory for each client. It allows a token of 4 KiB
// in a film of two hours.
const maxPlaylistBytes = 8 << 20

// withCredentials adds credentials to each address of a stored playlist. Only addresses contain a question mark, and
// they end with their line or their quoted string.
func withCredentials(stored []byte, add auth.Delegate) ([]byte, error) {
	text := make([]byte, 0, 2*len(stored))
	for {
		before, rest, found := bytes.Cut(stored, []byte("?"))
		text = append(text, before...)
		end := bytes.IndexAny(rest, "\"\n")
		if !found || end < 0 {
			return text, nil
		}
		query, err := add(string(rest[:end]))
		if err != nil {
			return nil, fmt.Errorf("add credentials to a playlist: %w", err)
		}
		if text = append(append(text, '?'), query...); len(text) > maxPlaylistBytes {
			return nil, errLongPlaylist
		}
		stored = rest[end:]
	}
}
