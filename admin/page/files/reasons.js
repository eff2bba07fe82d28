// The reasons of the access log, in words. docs/reference/logs.md and docs/metrics.md define them.

/** @type {Record<string, string>} */
const texts = {
  uncached: "Not in the cache",
  not_fresh: "Revalidated at S3",
  changed: "Changed at S3",
  requested: "The client asked for a revalidation",
  not_storable: "May not be cached",
  permission: "S3 checked the signature",
  missing: "No such object or bucket",
  s3_refused: "S3 refused the node",
  s3_failed: "S3 failed",
  s3_spared: "S3 was not asked, because of a limit or an outage",
  rate_limit: "Over a rate limit",
  unavailable: "The node is unavailable",
  timeout: "Took too long",
  failed: "The node failed",
  forbidden: "Forbidden by the node",
  method: "Method not allowed",
  condition: "A precondition failed",
  range: "Range outside the object",
  unsupported: "Operation not supported",
  bad_request: "Invalid request",
  only_if_cached: "The client wanted only a cached object",
  client_left: "The client left",

  no_credentials: "No credentials",
  two_credentials: "Several credentials",
  two_tokens: "Several tokens",
  no_right: "The credentials do not allow this",
  address: "Address not allowed",
  policy: "Denied by the policy server",
  policy_failed: "No decision from the policy server",
  malformed_signature: "Unreadable signature",
  unsupported_signature: "Kind of signature not accepted",
  clock: "The client's clock is wrong",
  form_policy: "The form violates its policy",
  expires_too_late: "The signed URL is valid for too long",
  objects_alone: "A signed URL is only for objects",
  claims: "The claims do not allow this",
  malformed_token: "Unreadable token",
  issuer: "Wrong issuer",
  algorithm: "Wrong algorithm",
  signature: "Wrong signature",
  expired: "Expired credentials",
  not_yet: "Credentials not valid yet",
  audience: "Wrong audience",
  unknown_key: "Unknown key",
  no_keys: "The issuer's keys are unavailable",
  folder_page: "The folder's page could list hidden names",
  file_as_folder: "The name could stand for a refused file",
  original: "The original may not be read",
  hook: "Denied by a hook",
  unsigned_operation: "The signature does not cover the operation",
  origin: "Web page not allowed",
  no_certificate: "No client certificate",
};

/**
 * reasonText returns the words for a reason, or "" for a reason of a newer node.
 * @param {string} reason
 */
export const reasonText = (reason) => texts[reason] ?? "";
