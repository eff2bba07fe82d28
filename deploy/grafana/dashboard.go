package main

import (
	"bytes"
	"encoding/json"
	"strings"
)

// dashboard is a page of panels, from left to right and from top to bottom.
type dashboard struct {
	name, title, about string
	oneNode            bool // the variable node selects a single node
	hasBuckets         bool // the variable bucket selects buckets
	panels             []panel
}

// The types of panels.
const (
	stat   = "stat"       // one number
	graph  = "timeseries" // over time
	ranked = "bargauge"   // the numbers of several buckets, largest first
)

// Grafana's names of units.
const (
	plain      = "short"
	percent    = "percentunit"
	seconds    = "s"
	bytesUnit  = "bytes"
	bytesRate  = "Bps"
	perSecond  = "ops"
	fullWidth  = 24
	statHeight = 5
	height     = 8
)

// panel answers one question.
type panel struct {
	kind, title string
	about       string // what the panel shows, and what a bad value means
	unit        string
	width       int // of 24
	queries     []query
	limits      []limit
	stacked     bool
	exemplars   bool // show traced requests as points
}

// query is in PromQL. {node} stands for the nodes that the reader of the dashboard has selected.
type query struct {
	expr   string
	legend string // with {{label}}
}

// limit is a value from which a panel has another colour.
type limit struct {
	from  float64
	color string
}

// object is a JSON object. Its keys are written in alphabetical order.
type object = map[string]any

func (d *dashboard) encode() ([]byte, error) {
	var text bytes.Buffer
	to := json.NewEncoder(&text)
	to.SetEscapeHTML(false)
	to.SetIndent("", "  ")
	err := to.Encode(object{
		"uid": d.name, "title": d.title, "description": d.about, "tags": []string{"rookery"},
		"schemaVersion": 39, "version": 1, "editable": true, "graphTooltip": 1, "refresh": "30s",
		"time":       object{"from": "now-6h", "to": "now"},
		"templating": object{"list": d.variables()},
		"panels":     d.layout(),
		"links": []object{{
			"type": "dashboards", "tags": []string{"rookery"}, "title": "Rookery",
			"asDropdown": true, "keepTime": true, "includeVars": true,
		}},
	})
	return text.Bytes(), err
}

var source = object{"type": "prometheus", "uid": "${datasource}"}

// variables are what the reader selects at the top of the dashboard.
func (d *dashboard) variables() []object {
	choice := func(name, label, query string) object {
		v := object{
			"name": name, "label": label, "type": "query", "datasource": source, "refresh": 2, "sort": 1,
			"definition": query, "query": object{"query": query, "refId": name},
		}
		if name == "job" || !d.oneNode {
			v["includeAll"], v["multi"], v["allValue"] = true, true, ".+"
			v["current"] = object{"text": "All", "value": "$__all"}
		}
		return v
	}
	all := []object{
		{"name": "datasource", "label": "Data source", "type": "datasource", "query": "prometheus"},
		choice("job", "Cluster", "label_values(rookery_build_info, job)"),
		choice("node", "Node", `label_values(rookery_build_info{job=~"$job"}, instance)`),
	}
	if d.hasBuckets {
		bucket := choice("bucket", "Bucket", `label_values(rookery_origin_healthy{job=~"$job"}, bucket)`)
		bucket["allValue"] = ".*" // also matches requests without a bucket
		all = append(all, bucket)
	}
	return all
}

// layout arranges the panels in rows.
func (d *dashboard) layout() []object {
	all, x, y, row := []object{}, 0, 0, 0
	for i := range d.panels {
		p := &d.panels[i]
		h := height
		if p.kind == stat {
			h = statHeight
		}
		if x+p.width > fullWidth {
			x, y, row = 0, y+row, 0
		}
		encoded := p.encode(d.hasBuckets)
		encoded["id"], encoded["gridPos"] = i+1, object{"x": x, "y": y, "w": p.width, "h": h}
		all = append(all, encoded)
		x, row = x+p.width, max(row, h)
	}
	return all
}

func (p *panel) encode(hasBuckets bool) object {
	thresholds := []object{{"color": "green", "value": nil}}
	for _, l := range p.limits {
		if l.from == 0 { // the colour of the lowest values
			thresholds[0]["color"] = l.color
			continue
		}
		thresholds = append(thresholds, object{"color": l.color, "value": l.from})
	}
	custom := object{"fillOpacity": 10, "showPoints": "never"}
	if p.stacked {
		custom["fillOpacity"], custom["stacking"] = 40, object{"mode": "normal"}
	}
	if len(p.limits) > 0 {
		custom["thresholdsStyle"] = object{"mode": "dashed"}
	}
	defaults := object{
		"unit": p.unit, "min": 0, "thresholds": object{"mode": "absolute", "steps": thresholds}, "custom": custom,
	}
	if p.unit == money {
		delete(defaults, "min") // savings may be negative
		defaults["decimals"] = 2
	}
	return object{
		"type": p.kind, "title": p.title, "description": p.about, "datasource": source,
		"fieldConfig": object{"defaults": defaults, "overrides": []object{}},
		"options":     p.options(), "targets": p.targets(hasBuckets),
	}
}

func (p *panel) options() object {
	latest := object{"calcs": []string{"lastNotNull"}}
	switch p.kind {
	case stat:
		text := "value"
		if p.queries[0].legend != "" {
			text = "value_and_name"
		}
		return object{"reduceOptions": latest, "textMode": text, "graphMode": "none", "colorMode": "value"}
	case ranked:
		return object{"reduceOptions": latest, "orientation": "horizontal", "displayMode": "basic"}
	}
	return object{
		"legend":  object{"showLegend": true, "displayMode": "list", "placement": "bottom", "calcs": []string{}},
		"tooltip": object{"mode": "multi", "sort": "desc"},
	}
}

func (p *panel) targets(hasBuckets bool) []object {
	all := make([]object, len(p.queries))
	for i, q := range p.queries {
		if hasBuckets {
			q.expr = ofSelectedBuckets(q.expr)
		}
		all[i] = object{
			"refId": string(rune('A' + i)), "datasource": source, "legendFormat": q.legend,
			"expr":  strings.ReplaceAll(withFirstBursts(q.expr), "{node", `{job=~"$job",instance=~"$node"`),
			"range": p.kind == graph, "instant": p.kind != graph, "exemplar": p.exemplars,
		}
	}
	return all
}
