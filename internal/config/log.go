package config

import (
	"log/slog"
	"time"
)

// Log configures the log.
type Log struct {
	Level  slog.Level
	JSON   bool // instead of text
	Access bool // log each request of a client that Filter selects
	Filter AccessFilter
	Slow   time.Duration // 0: no warnings for slow requests
}

func (l *Log) keys() keys {
	return keys{
		key("level", l.level(), "warn", "Lowest logged severity"),
		key("format", l.format(), "json", "Format of the log's lines"),
		key("access", boolean(&l.Access, true).live(), "false",
			"Log the requests that `log.access_filter` selects"),
		nested("access_filter", part(l.Filter.keys()).live()),
		key("slow", duration(&l.Slow, 0, 0, time.Hour).live(), "2s",
			"Warn of [requests that take longer](logs.md#slow-requests). `0s`: never"),
	}
}

func (l *Log) level() value {
	return choice(&l.Level, slog.LevelInfo,
		word[slog.Level]{"debug", slog.LevelDebug}, word[slog.Level]{"info", slog.LevelInfo},
		word[slog.Level]{"warn", slog.LevelWarn}, word[slog.Level]{"error", slog.LevelError}).live()
}

func (l *Log) format() value {
	return choice(&l.JSON, false, word[bool]{"text", false}, word[bool]{"json", true})
}
