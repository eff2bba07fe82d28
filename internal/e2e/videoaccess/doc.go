// Package videoaccess tests through one node which playlists, segments and posters a client may have, and with which
// credentials. Tests of renditions and posters skip without ffmpeg.
package videoaccess
