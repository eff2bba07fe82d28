package testkit

import "strings"

// Stated returns keys of a bucket in YAML's flow style. If they do not say who may read, it makes the bucket public.
func Stated(keys string) string {
	if strings.Contains(keys, "auth:") {
		return keys
	}
	return strings.TrimSuffix("auth: {enabled: false}, "+keys, ", ")
}
