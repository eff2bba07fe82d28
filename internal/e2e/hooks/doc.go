// Package hooks tests hooks and transforms through a node: the recipes of docs/features/hooks.md, with the YAML of that
// page; that rookery try agrees with the node; and that Varnish in front gives no client the answer for another.
package hooks
