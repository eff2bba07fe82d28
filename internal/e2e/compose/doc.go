// Package compose tests docker-compose.cluster.yml with a Docker engine: the README's commands, more
// and fewer nodes under load, a purge, a killed node, and the profile with Valkey. Run it with
// make test-compose.
//
// Public images that the engine does not have are replaced by stand-ins with local programs.
package compose
