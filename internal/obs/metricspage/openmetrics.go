package metricspage

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
)

// openMetrics is the OpenMetrics text format, version 1.0.0, with exemplars. The samples are those of
// the text format, so both formats give the same series.
type openMetrics struct {
	*text
	exemplars map[string][]exemplar // by series; those that are not written yet
}

// The name of a counter is without its suffix, which only its samples have.
func (o *openMetrics) help(name string) error {
	meaning := strings.ReplaceAll(o.meanings[name], `"`, `\"`)
	return o.write("# HELP ", strings.TrimSuffix(name, totalSuffix), " ", meaning)
}

func (o *openMetrics) kind(name, kind string) error {
	family, isTotal := strings.CutSuffix(name, totalSuffix)
	if kind == "counter" && !isTotal {
		kind = "unknown" // OpenMetrics requires the suffix for counters
	}
	return o.write("# TYPE ", family, " ", kind)
}

func (o *openMetrics) sample(line []byte) error {
	if bytes.HasPrefix(line, []byte("go_info_ext{")) {
		line = bytes.ReplaceAll(line, []byte(`", `), []byte(`",`)) // the text format allows spaces between labels
	}
	if len(o.exemplars) > 0 {
		if x, ok := o.exemplar(line); ok {
			at := float64(x.at.UnixMilli()) / 1000
			line = fmt.Appendf(bytes.Clone(line), " # {trace_id=%q} %v %.3f", x.traceID, x.seconds, at)
		}
	}
	return o.text.sample(line)
}

// exemplar returns the exemplar for a line of the histogram that has them. The lines of a series are in
// the order of their bounds.
func (o *openMetrics) exemplar(line []byte) (latest exemplar, ok bool) {
	line, ok = bytes.CutPrefix(line, []byte(durations+"_bucket{"))
	at := bytes.LastIndex(line, []byte(`,le="`))
	if !ok || at < 0 {
		return latest, false
	}
	waiting := o.exemplars[string(line[:at])]
	if len(waiting) == 0 {
		return latest, false
	}
	bound, _, _ := bytes.Cut(line[at+len(`,le="`):], []byte(`"`))
	most, err := strconv.ParseFloat(string(bound), 64)
	ok = false
	for err == nil && len(waiting) > 0 && waiting[0].seconds <= most {
		if !ok || waiting[0].at.After(latest.at) {
			latest, ok = waiting[0], true
		}
		waiting = waiting[1:]
	}
	o.exemplars[string(line[:at])] = waiting
	return latest, ok
}

func (o *openMetrics) end() error {
	_ = o.write("# EOF") // end returns the error
	return o.text.end()
}
