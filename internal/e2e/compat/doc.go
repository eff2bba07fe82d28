// Package compat compares today's build with the releases 0.1.0 to 0.9.0. Their commands,
// configuration keys, routes, headers and metrics must still exist, each build must open the
// other's disks, and nodes of both must form one cluster during an upgrade and a rollback.
//
// The package has only tests, because it needs the scripted S3. `make test-compat` runs them. They
// build the releases from the repository's history, and are skipped in a shallow clone.
//
// The parts compare these things:
//
//   - commands: every command and flag in --help, and the exit codes of command lines that succeed, fail or are wrong.
//     Both programs run against nodes of both builds.
//   - configuration: rookery check of both builds for each key in the release's manual, on files that the release's own
//     tests write. Today's build gets each file with the lines that its check asks for, as in an upgrade. All defaults
//     must be equal. A list has the deliberate corrections, with their reasons.
//   - surface: statuses, headers, error codes, JSON fields, and metrics with their labels, from two nodes of each
//     build. Nothing may be missing.
//   - disk: both builds use one disk in turn. Everything is a hit, and nothing that was purged returns.
//   - cluster: three nodes are upgraded one after the other and rolled back, while clients read and objects are
//     overwritten and purged. No request fails, no byte is wrong, and no response is older than a purge allows. An
//     overwrite may cut off a body whose node stops at that moment.
//   - events, for 0.2.0 only: one node has events, under a leader of each build. Writes and purges through every node
//     give their events. After a rollback, that node still has its cache.
//   - mirror, for 0.3.0 only: two nodes serve and purge a mirror of Hugging Face, which the third does not know.
//   - sessions, for 0.3.0 only: two nodes accept a session and share their cache with the third, which refuses it.
//   - upgrade, from 0.3.0 on: three nodes with images and events are upgraded and rolled back. After each restart,
//     every node serves the stored variant and resumes the first cursor.
//   - further disks, from 0.4.0 on: as disk, with cache.disks and a reserve. Each build counts the reserve's bytes.
//   - ballots, from 0.4.0 on: nodes of both builds choose a founder, and keep their council when they swap builds.
//   - hops, from 0.4.0 on: nodes of both builds read large objects from each other, sealed, in clear and unchecked.
//   - shared sessions and shared mirror, from 0.4.0 on: each build accepts the sessions of the other, and both serve
//     and purge one mirror.
//   - own lists, for 0.6.0 only: a list that a node sends for itself ends replaced versions on both builds, and renews
//     nothing on the other one.
//   - shared roles, from 0.7.0 on: each build accepts the sessions that the other makes for AssumeRole, and applies
//     their policies.
//   - careless store, for 0.8.0 only: the release fills the cache from a store that answers 304, 412 and 416 to
//     everybody. A client without the right learns nothing from today's nodes.
package compat
