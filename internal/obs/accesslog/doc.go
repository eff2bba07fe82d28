// Package accesslog writes a node's log. Lines for requests are encoded without allocating,
// byte for byte as slog's TextHandler and JSONHandler encode them, and are written in
// batches within 100 ms. All other lines are written at once, after all earlier ones.
//
// It owns the encoding and the buffer before the file. A file or pipe that blocks delays
// no caller for longer than StallTimeout; lines that then find no room are dropped and counted.
package accesslog
