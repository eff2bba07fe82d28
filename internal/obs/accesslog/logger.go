package accesslog

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Options are the parts of a Logger. Only To is required.
type Options struct {
	To    *Buffer
	JSON  bool
	Level slog.Leveler // the lowest level that is logged; nil is Info
	Node  string       // value of the attribute "node" in every line
	Now   func() time.Time
}

// Logger writes the same lines as a slog.Logger with a TextHandler or a JSONHandler, through a Buffer.
// Safe for concurrent use.
type Logger struct {
	o      Options
	slog   slog.Handler // for attributes that encoder does not support; it writes at once
	node   []byte       // Options.Node, encoded
	second atomic.Pointer[second]
	lines  sync.Pool // of *encoder
}

// New returns a Logger, which needs no closing.
func New(o Options) *Logger {
	if o.Level == nil {
		o.Level = slog.LevelInfo
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	l := &Logger{o: o, slog: slog.NewTextHandler(o.To, nil)}
	if o.JSON {
		l.slog = slog.NewJSONHandler(o.To, nil)
	}
	l.slog = l.slog.WithAttrs([]slog.Attr{slog.String("node", o.Node)})
	e := &encoder{json: o.JSON}
	e.string("node", o.Node)
	l.node = e.line
	l.lines.New = func() any { return &encoder{json: o.JSON, line: make([]byte, 0, 1024)} }
	return l
}

// Enabled reports whether lines of that level are logged.
func (l *Logger) Enabled(_ context.Context, level slog.Level) bool { return level >= l.o.Level.Level() }

// LogAttrs logs a line, which is written within Delay. It does not keep attrs.
func (l *Logger) LogAttrs(ctx context.Context, level slog.Level, message string, attrs ...slog.Attr) {
	if !l.Enabled(ctx, level) {
		return
	}
	now := l.o.Now()
	e := l.lines.Get().(*encoder)
	defer l.lines.Put(e)
	e.begin()
	e.key("time")
	e.time(now, l.secondOf(now))
	e.string("level", level.String())
	e.string("msg", message)
	e.separate()
	e.line = append(e.line, l.node...)
	for i := range attrs {
		if !e.attr(i, &attrs[i]) {
			r := slog.NewRecord(now, level, message, 0)
			r.AddAttrs(attrs...)
			_ = l.slog.Handle(ctx, r) // a Buffer never fails
			return
		}
	}
	e.end()
	l.o.To.Add(e.line)
}

// second caches the encoded parts that all times in one second share.
type second struct {
	unix  int64
	in    *time.Location
	begin string // up to the seconds
	zone  string
}

func (l *Logger) secondOf(t time.Time) *second {
	s := l.second.Load()
	if s != nil && s.unix == t.Unix() && s.in == t.Location() {
		return s
	}
	const begin = len("2006-01-02T15:04:05")
	text := t.Truncate(time.Second).Format(time.RFC3339)
	s = &second{unix: t.Unix(), in: t.Location(), begin: text[:begin], zone: text[begin:]}
	l.second.Store(s)
	return s
}
