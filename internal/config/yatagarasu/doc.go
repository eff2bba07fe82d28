// Package yatagarasu translates configuration files of Yatagarasu, a single-node proxy for S3, into
// files of Rookery. It lists what it changed or ignored, with the line of the old file.
//
// A translation reads no files and no environment, and knows nothing of how Rookery reads its own
// configuration: package config parses both files.
//
// # Reasons for the differences
//
//   - The disk is always used, and a mistake in cache.redis gives only a warning. A file that Rookery already accepts
//     must keep starting, and keep its disk cache.
//   - buckets[].ip_filter needs server.trusted_proxies, because behind a balancer the filter would check the balancer's
//     address.
//   - server.rate_limit and audit_log need "enabled". They were off by default, and a section must not seem to protect
//     while it does nothing.
//   - Two different tokens are refused, because they could belong to different users.
//   - Errors are in XML, because S3's clients read the error's code.
//
// TestOldKeys lists every old key with the test that shows its effect, or with its warning or error.
package yatagarasu
