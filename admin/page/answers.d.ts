// The answers of the admin API, as far as the typed scripts use them. docs/reference/admin.md describes them.

interface NodeFault {
  node: string;
  reason: string;
}

/** Whether one node follows the changes of a bucket's store. */
interface Followed {
  bucket: string;
  followed: boolean;
  /** in UTC */
  since: string;
  reason?: string;
  sample_only?: boolean;
}

/** What a reserve keeps on one node. */
interface Reserve {
  bucket: string;
  match: string;
  size_bytes: number;
  used_bytes: number;
}

/** Reads by the source of their answers. */
interface FeatureFigure {
  feature: string;
  name: string;
  value: number;
  unit?: "seconds";
  bad?: boolean;
}

interface Sources {
  hot: number;
  disk: number;
  peer: number;
  /** left out if 0 */
  redis?: number;
  origin: number;
}

interface Cost {
  s3_alone: number;
  paid: number;
  saved: number;
  nodes: number;
  saved_after_nodes: number;
}

/** GET /admin/savings */
interface Savings {
  from: string;
  to: string;
  by: string;
  currency: string;
  missing: NodeFault[];
  warnings?: string[];
  assumptions?: string[];
  synthetic?: boolean;
  total: SavingsRow;
  rows: SavingsRow[];
  csv: string;
}

interface SavingsRow {
  time?: string;
  requests: Sources;
  not_found: number;
  s3: { gets: number; heads: number; lists: number };
  cost: Cost;
}

/** A row of GET /admin/savings?by=client */
interface ClientSavings extends SavingsRow {
  kind: "client" | "anonymous" | "nodes" | "others" | "unknown";
  client?: string;
  issuer?: string;
  bytes: Sources;
  confirmed: number;
}

/** GET /admin/tail */
interface Tail {
  viewer: string;
  lines: TailLine[];
  lost: number;
  began: string[];
  missing: NodeFault[];
}

interface TailLine extends Record<`${"duration" | "auth" | "lookup" | "place" | "peer" | "s3" | "body" | "send"}_ms`, number> {
  time: string;
  node: string;
  method: string;
  bucket: string;
  key: string;
  list?: boolean;
  path?: string;
  range?: string;
  remote: string;
  client: string;
  issuer?: string;
  status: number;
  bytes: number;
  source: keyof Sources | "";
  reason: string;
  error?: string;
  s3_error?: string;
}

/** GET /admin/savings/why */
interface Why {
  currency: string;
  buckets: { bucket: string; causes: { cause: string; title: string; requests: number; bytes: number; cost: number }[] }[];
  transfers?: { bucket: string; title: string; bytes: number; cost: number; remedy: string }[];
  advice: { text: string; gives_up: string }[];
  too_few: string[];
}

/** GET /admin/token */
interface Holder {
  kind: "admin" | "named" | "operator" | "unknown";
  name: string;
  actions: string[];
  buckets: string[] | null;
}

/** GET /admin/traffic */
interface TrafficHistory {
  step_seconds: number;
  steps: TrafficStep[];
  missing: NodeFault[];
}

interface TrafficStep extends Sources {
  time: string;
  seconds: number;
  other: number;
  median_seconds: number | null;
  p99_seconds: number | null;
  details: TrafficDetails;
}

interface TrafficDetails {
  confirmed: Record<Exclude<keyof Sources, "origin">, number>;
  lists: number;
  writes: number;
  errors: number;
  unrouted: number;
}

/** GET /admin/objects */
interface Folder {
  folders: string[];
  objects: FolderObject[];
  next: string;
}

interface FolderObject {
  name: string;
  size_bytes: number;
  /** all bytes are cached */
  cached?: boolean;
  cached_bytes?: number;
  /** why the last two are left out */
  unknown?: string;
}

/** The body of POST /admin/cache/purge. */
interface PurgeRequest {
  bucket?: string;
  key?: string;
  prefix?: string;
  tags?: string[];
  all?: boolean;
  soft?: boolean;
}

/** POST /admin/cache/purge, GET /admin/cache/purges/{id} */
interface Purge {
  number: number;
  complete: boolean;
  soft?: boolean;
  also_purged?: string[];
  left_out?: string[];
  warnings?: string[];
  nodes: { name: string; applied: boolean; excused?: boolean; ms: number }[];
}

/** GET /admin/cache/purges */
interface PurgeHistory {
  purges: PastPurge[];
  more: boolean;
  missing: NodeFault[];
}

interface PastPurge {
  id: string;
  time: string;
  node: string;
  operator: string | null;
  token?: string;
  kind: "key" | "prefix" | "tag" | "bucket" | "all";
  bucket?: string;
  names: string[];
  count: number;
  soft: boolean;
  hidden: boolean;
  left_out?: string[];
  warnings?: string[];
}

/** Runs a task of the page, and shows its failure. */
type Show = (task: () => Promise<unknown>) => Promise<void>;
