// Package video serves MP4 and MOV files as HLS, and their frames as posters. Playlists, segments and posters are
// variants. The handler turns a request into a variant's description, and the Maker turns that into work for the
// packages mp4, ffmpeg and image. The package parses no box and decodes nothing itself.
//
// A node keeps the indexes that it has read in an LRU of an eighth of derive.memory.
//
// Package mp4 remuxes within the node, and package ffmpeg starts one process for each transcoded segment or poster.
//
// # Requests and playlists
//
//	?hls                          the master playlist
//	?hls=VERSION-TRACK.m3u8       a media playlist
//	?hls=VERSION-TRACK-init.mp4   its init segment
//	?hls=VERSION-TRACK-N.m4s      its segment N, from 0
//
// VERSION is 16 hexadecimal digits of the source's version. TRACK is "video" or "audio" for the remuxed source, a
// rendition such as 720p, "upright" for a rotated source, or "aac" for converted audio. The track "silence" has only
// segments, which the playlist of "audio" lists before and after its own.
//
// The numbers and times of the segments of "video" and "audio" must never change, because players and CDNs keep
// playlists that name them. Silence therefore has its own track. If a change alters the bytes of segments, raise the
// version in their descriptions (v2), so that stored segments are not mixed with new ones.
//
// The handler puts the source's version into every description, so that a stored variant always belongs to the version
// in its address. It adds keys, parameters and credentials to a playlist's addresses after the cache, so that the
// stored playlist serves all clients and paths. It keeps hls= at the end of each address, because ffmpeg refuses a
// segment with an unknown ending.
//
// # The second address and the ladder
//
// A trial (internal/serve/trial.go) is a read that passes all access rules, and then only looks the object up. Before
// the hooks run, trials decide whether KEY/master.m3u8 becomes KEY?hls (internal/serve/alias.go).
//
// A ladder's master playlist is made for each request, from one trial and the outline of each file. It has the files'
// ordinary addresses, so each later request is authorised by itself. hls-target in an address raises the target
// duration to that of the other files.
//
// # Limits
//
// A rendition's bitrate stays below the source's, because players take the highest bitrate for the best quality.
// Transcoding a 1080p segment to 720p needs about 200 MiB. If the frames begin late or end early, the stream shows the
// first or the last one for that time. GStreamer may fail to play a video of 0.17 s on a busy machine.
package video
