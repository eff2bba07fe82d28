// Package compat compares today's build with the previous release. The release's commands, configuration keys, routes,
// headers and metrics must still exist, each build must open the other's disks, and nodes of both must form one cluster
// during an upgrade and a rollback. Of each older release, today's build must open the data directories.
//
// The package has only tests, because it needs the scripted S3. `make test-compat` runs them. They
// build the releases from the repository's history, and are skipped in a shallow clone.
//
// The parts compare these things:
//
//   - commands: every command and flag in --help, and the exit codes of command lines that succeed, fail or are wrong.
//     Both programs run against nodes of both builds.
//   - configuration: rookery check of both builds for each key in the release's manual, on files that the release's own
//     tests write. All defaults must be equal. If today's build refuses a file, its message must name a line, and both
//     builds must accept the file with the line of the changelog's upgrade steps.
//   - surface: statuses, headers, error codes, JSON fields, and metrics with their labels, from two nodes of each
//     build. Nothing may be missing.
//   - cluster: three nodes are upgraded one after the other and rolled back, while clients read and objects are
//     overwritten and purged. No request fails, no byte is wrong, and no response is older than a purge allows. An
//     overwrite may cut off a body whose node stops at that moment. One file, which follows the upgrade steps, serves
//     both directions.
//   - unstated: nodes of both builds share a file that states no freshness. Each read through today's nodes gets what
//     the store has, whoever owns the key, and costs one request unless it finds an overwrite. An erased version ends
//     within two seconds.
//   - upgrade: three nodes with images and events are upgraded and rolled back. After each restart,
//     every node serves the stored variant and resumes the first cursor.
//   - ballots: nodes of both builds choose a founder, and keep their council when they swap builds.
//   - hops: nodes of both builds read large objects from each other, sealed, in clear and unchecked.
//   - shared sessions and shared mirror: each build accepts the sessions of the other, and both serve
//     and purge one mirror.
//   - shared roles: each build accepts the sessions that the other makes for AssumeRole, and applies
//     their policies.
//
// These parts also run with older releases:
//
//   - disk: the builds use one disk in turn. Everything is a hit, and nothing that was purged returns.
//   - further disks and upgraded mirror, from 0.4.0 on: the same with cache.disks and a reserve, and with a mirror.
//   - refused, for 0.4.0 only: today's nodes exchange no objects with the release, and log the way to upgrade.
//   - careless store, for 0.8.0 only: the release fills the cache from a store that answers 304, 412 and 416 to
//     everybody. A client without the right learns nothing from today's build on that disk.
//
// TESTARGS='-run TestCompat/0.10.0/disk' selects one release and one part.
package compat
