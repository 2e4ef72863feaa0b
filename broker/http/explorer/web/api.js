// Typed access to /api/v1, which docs/reference/http_api.md describes.

/**
 * @typedef {Record<string, string>} Query
 * @typedef {Record<string, string | number | null | undefined>} QueryValues
 * @typedef {{version: string, node_id: number, layout: string, design: "shared-log" | "log-per-partition" | "hybrid",
 *   flush_mode: string, topics: number, partitions: number, clustered: boolean, principal: string, may_describe_cluster: boolean,
 *   directories: {path: string, online: boolean, holds_metadata: boolean, problem: string}[]}} Broker
 * @typedef {{records_in: number, bytes_in: number, bytes_out: number}} Traffic
 * @typedef {{name: string, value: string | null, source: "topic" | "broker" | "default"}} Config
 * @typedef {{name: string, partitions: number, local_partitions: number, offsets: number, size_bytes: number, internal: boolean, traffic: Traffic | null,
 *   tag_header: string | null, key_index: boolean, view_source: string | null, schedule_target: string | null}} Topic
 * @typedef {{id: number, state: string, rack: string | null, endpoints: string[], leaders: number, replicas: number}} Registration
 * @typedef {{broker: number, online: boolean, in_sync: boolean, adding: boolean, removing: boolean, end_offset: number | null}} Replica
 * @typedef {{topic: string, partition: number, mode: string, phase: string, leader: number, leader_epoch: number, replicas: Replica[]}} Assignment
 * @typedef {{file: string, base_offset: number, end_offset: number, size_bytes: number, relocated: boolean}} Segment
 * @typedef {{loading: boolean, waiting: number, next_due_ms: number | null, lateness_ms: number, last_lateness_ms: number, problem: string | null,
 *   transaction: {producer_id: number, first_offset: number} | null}} Schedule
 * @typedef {{due_ms: number, partition: number, offset: number, key: Bytes, state: string}} WaitingRecord
 * @typedef {{remote_start_offset: number | null, remote_end_offset: number | null, remote_bytes: number, local_start_offset: number, upload_lag: number}} Tiers
 * @typedef {{topic: string, partition: number, start_offset: number, high_watermark: number, size_bytes: number,
 *   last_stable_offset: number, segment_count: number, segments: Segment[], schedule: Schedule | null, tiering: Tiers | null}} Partition
 * @typedef {{file: string, position: number, end_position: number, served_bytes: number, served_topics: {topic: string, size_bytes: number}[]}} LogFile
 * @typedef {{file: string, file_position: number, size_bytes: number, base_offset: number, end_offset: number, live: boolean, relocated: boolean}} SegmentBatch
 * @typedef {{topic: string, partition: number, queue: {base_offset: number, end_offset: number} | null,
 *   error: string | null, batches: SegmentBatch[]}} MappedPartition
 * @typedef {{total: number, items: MappedPartition[]}} SegmentMap
 * @typedef {{position: number, size_bytes: number, type: string, topic: string | null, partition: number,
 *   base_offset: number, end_offset: number, live: boolean, relocated: boolean}} Entry
 * @typedef {{encoding: "utf8" | "hex", data: string, size_bytes: number, truncated: boolean} | null} Bytes
 * @typedef {{partition: number, offset: number, timestamp: number, key: Bytes, value: Bytes, header_count: number,
 *   headers: {key: Bytes, value: Bytes}[], transaction: "open" | "committed" | "aborted" | null}} KafkaRecord
 * @typedef {{offset: number, position: number, size_bytes: number, tag_hash: number}} Unit
 * @typedef {{format: string, file: string, file_position: number | null, flushed: boolean, units: Unit[]}} QueueStep
 * @typedef {{file: string, file_position: number, position: number, size_bytes: number}} EntryStep
 * @typedef {{file: string, offset: number, file_position: number}} IndexStep
 * @typedef {{base_offset: number, end_offset: number, records: number, size_bytes: number, compression: string,
 *   leader_epoch: number, producer_id: number, crc: number}} Batch
 * @typedef {{topic: string, directory: number | null, queue?: QueueStep, entry?: EntryStep, index?: IndexStep, segment?: Segment & {file_position: number},
 *   remote?: {folder: string}, batch: Batch, record: KafkaRecord}} Trace
 * @typedef {{name: string, state: string, type: string, members: number, topics: number, lag: number | null, partitions_unavailable: number,
 *   partitions_uncommitted: number, partitions_unknown?: number}} Group
 * @typedef {{id: string, client_id: string, type: string, epoch: number, assigned: number, revoking: number, target: number,
 *   standby?: number}} GroupMember
 * @typedef {{group_epoch: number, assignment_epoch: number, assignor: string, members: GroupMember[], status?: string}} Reconciliation
 * @typedef {{topic: string, partition: number}} TopicPartition
 * @typedef {{id: string, instance_id: string | null, client_id: string, client_host: string, leader: boolean,
 *   partition_count: number | null, partitions: TopicPartition[] | null}} ClassicMember
 * @typedef {{generation: number, protocol_type: string | null, protocol: string | null, members: ClassicMember[]}} ClassicGroup
 * @typedef {{loading: boolean, other_coordinators: number[], coordinator_offline: boolean, unreachable_brokers?: number[]}} Coordinators
 * @typedef {{topic: string, partition: number, committed_offset: number, high_watermark: number, lag: number | null}} GroupOffset
 * @typedef {{transactional_id: string, state: string, producer_id: number, producer_epoch: number, timeout_ms: number, start_time: number,
 *   partition_count: number, partitions: TopicPartition[]}} Transaction
 * @typedef {{instance_id: string, client_id: string, software_name: string, software_version: string, principal: string, address: string,
 *   broker: number, age_ms: number, terminated: boolean, series: number, series_over_limit: number, attributes: Record<string, string>,
 *   latency_avg_ms: number | null, latency_max_ms: number | null, errors: number | null, retries: number | null,
 *   rebalances: number | null, rebalance_time_ms: number | null}} Client
 * @typedef {{name: string, type: "counter" | "gauge", value: number, labels: Record<string, string>}} ClientSeries
 * @typedef {{whole_cluster: boolean, unreachable_brokers: number[]}} ClientCoverage
 * @typedef {{cause: string, message: string}} MirrorError
 * @typedef {{topic: string, state: string, partitions: number, lag: number | null, open_transactions: number, error: MirrorError | null}} MirroredTopic
 */

/**
 * @template T
 * @typedef {{items: T[], total: number, skip: number, limit: number}} Page
 */

/**
 * @typedef {{
 *   broker: Broker,
 *   brokers: Page<Registration> & {controller: number, partitions: number, under_replicated: number, offline: number, reassigning: number},
 *   replicas: Page<Assignment>,
 *   topics: Page<Topic> & {size_bytes: number, partitions: number},
 *   configs: Page<Config>,
 *   partitions: Page<Partition>,
 *   segments: Page<Segment>,
 *   "segments/batches": SegmentMap,
 *   "commitlog/files": Page<LogFile>,
 *   "commitlog/entries": {items: Entry[], next: {before: number} | null},
 *   records: {items: KafkaRecord[], next: {cursor: string} | null, used_index: boolean, read_bytes: number,
 *     partitions_elsewhere: number, partitions_offline: number, next_partition?: number | null, newer?: {after: string}},
 *   waiting: {items: WaitingRecord[], next: {cursor: string} | null, partitions_elsewhere: number, partitions_incomplete: number},
 *   trace: Trace,
 *   groups: Page<Group> & Coordinators & {sort: "name" | "lag"},
 *   offsets: Page<GroupOffset> & {group: Group, reconciliation?: Reconciliation, classic?: ClassicGroup},
 *   transactions: Page<Transaction> & Coordinators,
 *   clients: Page<Client> & ClientCoverage & {has_subscription: boolean, matching: number},
 *   "clients/metrics": Page<ClientSeries> & ClientCoverage & {client: Client | null},
 *   mirror: Page<MirroredTopic> & {source_error: MirrorError | null},
 * }} Responses
 */

const TIMEOUT_MS = 30_000;

/**
 * Encodes the values that are set, with a leading "?" if there are any.
 * @param {QueryValues} values
 */
export function queryString(values) {
  const pairs = Object.entries(values).map(([name, value]) => [name, String(value ?? "")]).filter(([, value]) => value !== "");
  return pairs.length > 0 ? `?${new URLSearchParams(pairs)}` : "";
}

/**
 * Rejects with an Error whose message can be shown to the user. Beyond the end of a list, which may have shrunk, it returns the last page.
 * @template {keyof Responses} Route
 * @param {Route} route
 * @param {QueryValues} values
 * @returns {Promise<Responses[Route]>}
 */
export async function get(route, values = {}) {
  const result = await request(route, values);
  return result.skip > 0 && result.skip >= result.total ? request(route, { ...values, skip: lastPageStart(result) }) : result;
}

/** @param {Page<unknown>} page */
export const lastPageStart = ({ total, limit }) => Math.max(0, Math.ceil(total / limit) - 1) * limit;

/**
 * @param {keyof Responses} route
 * @param {QueryValues} values
 */
async function request(route, values) {
  const response = await fetch(`api/v1/${route}${queryString(values)}`, { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch((cause) => {
    throw new Error("The broker is not responding.", { cause });
  });
  if (response.ok) return response.json();
  const isJson = response.headers.get("Content-Type") === "application/json";
  throw new Error(isJson ? (await response.json()).error : `HTTP ${response.status} ${response.statusText}`);
}
