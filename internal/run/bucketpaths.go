package run

import "rookery/internal/config"

// bucketPaths returns the path_prefix of each bucket, by its name.
func bucketPaths(cfg *config.Config) map[string]string {
	paths := make(map[string]string, len(cfg.Buckets))
	for i := range cfg.Buckets {
		paths[cfg.Buckets[i].Name] = cfg.Buckets[i].PathPrefix
	}
	return paths
}
