// Package mp4 reads the index of an MP4 or QuickTime file by byte ranges, cuts
// its tracks into segments, and writes them as fragmented MP4 (ISO/IEC 14496-12).
//
// It runs in the node on untrusted bytes. It decodes no picture and no sound,
// and checks every count against Limits before it allocates. It takes H.264 and
// HEVC, and AAC, AC-3, E-AC-3, MP3, Opus and PCM. It refuses everything else with an *Error.
//
// # Tracks
//
// The video is the first supported track, and enabled ones come first. The sound is the first track of AAC, or else the
// first supported one. A disabled audio track counts only if no enabled one is supported. If there is an enabled one,
// the disabled track must also have its language or alternate group.
//
// # Times
//
// Both tracks are on the movie's timeline, plus Index.Shift. Empty edits at the start become a delay. Samples before
// the last key frame ahead of the edit, and after its end, are dropped. A decoder needs the other pictures that the
// edit hides, and HLS cannot hide them. So they get the shortest duration, and their sound is dropped. Up to 4,096
// samples of an encoder's priming are kept before the time 0. Negative offsets in ctts become earlier decode times.
//
// If an edit begins between two frames, ffprobe moves the next frame to the time 0, and the index does not. Their times
// then differ by less than a frame. The earlier frame is hidden, unless it lasts for more than 0.25 s of the edit.
//
// Players play only the times that both tracks cover. So if the video begins more than 0.25 s after the sound or ends
// more than 1 s before it, its first or last picture is held. In the reverse case, Index.Silence fills the sound.
//
// # Cuts and segments
//
// The video is cut at the first key frame at least 4 s after the last cut, and the audio at its first frame from that
// time on. The audio is also cut after 30 s, and every 4 s where there is no video. No segment is empty, so the tracks
// may have different numbers of segments. A key frame of an open group of pictures is a cut too, because x265 writes no
// others by default.
//
// A segment is one fragment of one track. Its reads span the smallest gaps between its samples, of up to 1 MiB each, so
// it reads at most twice its size plus 4 MiB.
//
// # Limits
//
// Besides Limits, a file may have 256 boxes before moov, 4,096 fragments, 1,024 children of a box, 128 tracks, and 100
// hours in a track. A segment may have 65,536 samples, and need 2,048 reads. Limits.ReadMemory is 130 MB for the worst
// file within the default limits.
//
// # Libraries
//
// Of the module Eyevinn/mp4ff, use only the package bits. Damaged files make its parsers panic, loop or exhaust memory.
package mp4
