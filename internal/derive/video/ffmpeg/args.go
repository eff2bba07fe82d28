package ffmpeg

import (
	"fmt"
	"math"

	"rookery/internal/derive/video/mp4"
)

// frameTicks is the duration of every frame that ffmpeg gets. The encoder gets their rate as an argument.
const frameTicks = 1000

// inputArgs begin every command. The lists keep a file from naming other files, hosts or decoders.
// Probing the stream would decode its first frames twice. Without it, only a strict decoder waits long
// enough for reordered frames if the stream does not state their number.
var inputArgs = fmt.Sprintf("-nostdin -v error -xerror -max_alloc 268435456 -filter_threads 1 -copyts "+
	"-protocol_whitelist pipe -format_whitelist mov -codec_whitelist h264,hevc -max_streams 1 -max_pixels %d "+
	"-nofind_stream_info -strict strict -threads 1 -f mov -i pipe:0 -map 0:v:0 -map_metadata -1 ", maxPixels)

// exactArgs make the result independent of the processor and of the number of its cores.
const exactArgs = "-threads 1 -fflags +bitexact -flags +bitexact"

func (p *Plan) timescale() uint32 { return uint32(math.Round(p.frameRate * frameTicks)) }

// scaleFilter gives pictures the plan's size, with square pixels and 8 bits in the limited range.
func (p *Plan) scaleFilter() string {
	if tones := toneFilter(p.hdr, p.Width, p.Height); tones != "" {
		return tones + "scale=" + exactScaling + ":out_color_matrix=bt709:out_range=tv,format=yuv420p,setsar=1," +
			"setparams=colorspace=bt709:color_primaries=bt709:color_trc=bt709:range=tv"
	}
	return fmt.Sprintf("scale=%d:%d:flags=bicubic+accurate_rnd+bitexact:out_range=tv,format=yuv420p,setsar=1",
		p.Width, p.Height)
}

// encoderArgs give every segment the same parameter sets, and one key frame.
func (p *Plan) encoderArgs() string {
	return fmt.Sprintf("%s -c:v libx264 -preset veryfast -crf 23 -maxrate %d -bufsize %d -profile:v high -level %d "+
		"-x264-params stitchable=1:cpu-independent=1:scenecut=0:keyint=infinite:force-cfr=1:fps=%d/%d",
		exactArgs, p.bitrate, p.bitrate*p.bufferSeconds, p.level, p.timescale(), frameTicks)
}

// outputArgs encode the frames from the time first to the time last, after some more copies of the first.
func (p *Plan) outputArgs(first, last int64, copies int) string {
	return fmt.Sprintf("-vf trim=start_pts=%d:end_pts=%d,%s,loop=%d:1,settb=1/%d,setpts=N*%d -fps_mode passthrough "+
		"-enc_time_base 1/%[5]d %[7]s -f mp4 -movflags empty_moov+default_base_moof+frag_keyframe+skip_trailer pipe:1",
		first, last+1, p.scaleFilter(), copies, p.timescale(), frameTicks, p.encoderArgs())
}

// frameArgs write the frame of a time as PNG. It has no colour tags, so it is shown as sRGB.
func frameArgs(at int64, width, height int, hdr mp4.HDR) string {
	return fmt.Sprintf("-vf trim=start_pts=%d:end_pts=%d,%sscale=%d:%d:%s,"+
		"format=rgb24,setsar=1,setparams=color_primaries=unknown:color_trc=unknown,setpts=0 "+
		"-frames:v 1 %s -c:v png -compression_level 1 -f image2pipe pipe:1",
		at, at+1, toneFilter(hdr, width, height), width, height, exactScaling, exactArgs)
}
