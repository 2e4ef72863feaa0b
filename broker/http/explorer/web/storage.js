// The storage page: a map of the broker's layout, the CommitLog's files, and the partitions that have segments.

import { get } from "./api.js";
import { address, badge, bar, button, card, code, empty, html, isReadable, link, pager, stateBadge, stats, table, topicLink } from "./components.js";
import { colour, count, offsets, size } from "./format.js";
import { labelsOf } from "./labels.js";
import { ROW_ENTRIES, foldedLogLayer, logLayer } from "./log_map.js";
import { isRetained, storageMap } from "./map.js";
import { legend, mapControls, mapFilter } from "./map_controls.js";
import { segmentHeading, segmentLayer } from "./segment_map.js";

/** @import { Broker, Partition, Query, SegmentMap } from "./api.js" */
/** @import { Drawn } from "./map.js" */

const LAYOUT_NAMES = { "shared-log": "Shared log", "log-per-partition": "Log per partition", hybrid: "Hybrid" };
const BLOCK_HINT = "Each block is a batch; select one to see its record.";

/** The log has fewer rows above segments, so that both fit on the screen. */
const LOG_ROWS = { alone: 5, aboveSegments: 3 };

/**
 * @param {Drawn[]} items
 * @param {SegmentMap} segments
 */
const mapLabels = (items, segments) => labelsOf([...items.filter(isRetained), ...segments.items].flatMap(({ topic }) => topic ?? []));

/** What an empty map says. @param {Query} query */
function nothingToDraw(query) {
  if (query.topic) return "This broker stores no records of the chosen topics here.";
  return "This broker stores no records yet. Write some with any Kafka client, or with braid topic produce.";
}

/**
 * A card whose heading has the map's controls beside it.
 * @param {Query} query
 * @param {Parameters<typeof card>} content
 */
function mapCard(query, ...content) {
  const node = card(...content);
  const heading = html("div", {}, ...node.querySelectorAll(":scope > :is(h2, .hint)"));
  node.prepend(html("div", { class: "map-head" }, heading, mapControls(query)));
  return node;
}

/** @param {SegmentMap} segments */
const batchesOf = ({ items }) => items.flatMap(({ topic, partition, batches }) => batches.map((batch) => ({ ...batch, topic, partition })));

/** @param {SegmentMap} segments */
const coverage = ({ items, total }) => `The newest batches of ${items.length} of ${count(total)} ${total === 1 ? "partition" : "partitions"}.`;

/**
 * Says where the records are now, with the newest as the example. Null unless the partitions have none left in the log.
 * @param {SegmentMap} segments
 * @param {boolean} isHybrid
 */
function relocationNotice(segments, isHybrid) {
  const [newest] = segments.items.filter(({ batches }) => batches.at(-1)?.live);
  const batch = newest?.batches.at(-1);
  if (!batch || segments.items.some(({ queue }) => queue && queue.end_offset > queue.base_offset)) return null;
  const { topic, partition } = newest;
  const offset = batch.end_offset - 1;
  const name = `${topic}-${partition}, offset ${count(offset)}`;
  return html("p", { class: "notice" },
    "These records have been relocated: ", isReadable(topic) ? link("trace", { topic, partition, offset }, name) : name, " is now in ", code(batch.file), ". ",
    `The broker moves ${isHybrid ? "small batches, and " : ""}all live records of a CommitLog file that it frees, for example to erase deleted records in it. `,
    "New records appear in the log first.");
}

/**
 * The map of the shared log and the hybrid. The shared log has segments only where space was freed or a topic compacted.
 * @param {Query} query
 * @param {Broker} broker
 */
async function logMapCard(query, broker) {
  const isHybrid = broker.design === "hybrid";
  const directory = shownDirectory(query, broker);
  const filter = mapFilter(query);
  const segments = await get("segments/batches", { directory, ...filter });
  const rows = segments.total > 0 ? LOG_ROWS.aboveSegments : LOG_ROWS.alone;
  const { items, next } = await get("commitlog/entries", { directory, ...filter, before: query.before, limit: rows * ROW_ENTRIES });
  const labels = mapLabels(items, segments);
  const isWholeLog = !next && !query.before;
  const layers = items.length > 0 ? [logLayer(items, labels, Boolean(filter.topic) || filter.internal === "false", segments.items)] : [];
  if (items.length === 0 && segments.total > 0) layers.push(foldedLogLayer(segments.items, labels, address("storage", { directory: query.directory, internal: "true" })));
  if (segments.total > 0) layers.push(segmentHeading(`Relocated records, in files of their own partition. ${coverage(segments)}`), segmentLayer(segments.items, labels));
  else if (isHybrid) layers.push(segmentHeading("None yet. Small batches are relocated once the broker has written half of its write buffer (commitlog.tail.bytes)."));
  const title = isHybrid || segments.total > 0 ? "CommitLog and segments" : "CommitLog";
  const map = storageMap(title, layers);
  for (const node of map.querySelectorAll(`[data-position="${Number(query.selected)}"]`)) node.classList.add("selected");
  const hint = isHybrid ? "All partitions write to one log, and small batches are later relocated to segments." : "All partitions share one log, and one fsync.";
  return mapCard(query, title, `${hint} ${BLOCK_HINT}`,
    items.length === 0 && !isWholeLog && empty("This part of the log has no entry to show."),
    items.length === 0 && isWholeLog && segments.total === 0 && empty(nothingToDraw(query)),
    !query.before && !items.some((item) => item.live) && relocationNotice(segments, isHybrid),
    layers.length > 0 && html("div", { class: "scroll" }, map),
    html("div", { class: "row" }, legend(query, [...items, ...batchesOf(segments)], labels),
      next && button("storage", { ...query, ...next }, "Older"),
      query.before && button("storage", { ...query, before: undefined, selected: undefined }, "Newest")));
}

/** @param {Query} query */
async function partitionMapCard(query) {
  const segments = await get("segments/batches", mapFilter(query));
  const hint = `Each partition has its own log of segment files, and its own fsync. ${BLOCK_HINT}`;
  if (segments.total === 0) return mapCard(query, "Partition logs", hint, empty(nothingToDraw(query)));
  const labels = mapLabels([], segments);
  return mapCard(query, "Partition logs", hint,
    html("div", { class: "scroll" }, storageMap("Partition logs", [segmentLayer(segments.items, labels)])),
    html("div", { class: "row" }, legend(query, batchesOf(segments), labels), html("span", { class: "muted" }, coverage(segments))));
}

/** @param {Query} query */
async function filesCard(query) {
  const files = await get("commitlog/files", { directory: query.directory, skip: query.files, limit: 8 });
  return card("CommitLog files", "Newest first. Live entries are those that are still read from the file: neither deleted nor relocated. A file without any is freed.",
    table(files.items, [
      ["File", (file) => link("storage", { ...query, before: file.end_position }, code(file.file))],
      ["Live bytes by topic", (file) => bar(file.end_position - file.position, [
        ...file.served_topics.map(({ topic, size_bytes: value }) => ({ value, background: colour(topic), attributes: { title: `${topic}: ${size(value)}` } })),
        { value: file.served_topics.reduce((rest, topic) => rest - topic.size_bytes, file.served_bytes), background: "var(--muted)", attributes: { title: "Other topics" } },
      ])],
      ["Live", (file) => size(file.served_bytes), "number"],
      ["Span", (file) => size(file.end_position - file.position), "number"],
    ]),
    pager("storage", query, files, "files"));
}

/**
 * @param {Partition} owner
 * @param {number} scale
 */
function segmentBar({ topic, partition, segments, start_offset: start }, scale) {
  return bar(scale, segments.map((segment) => ({
    value: segment.size_bytes,
    background: colour(topic, partition),
    attributes: {
      class: segment.relocated ? "relocated" : "",
      href: address("records", { topic, partition, offset: Math.max(start, segment.base_offset) }),
      title: `${segment.file}\noffsets ${offsets(segment)}, ${size(segment.size_bytes)}`,
    },
  })));
}

/**
 * @param {Query} query
 * @param {boolean} hasCommitLog
 */
async function segmentsCard(query, hasCommitLog) {
  const page = await get("partitions", { only: "segmented", skip: query.skip, limit: 25 });
  if (page.total === 0) return null;
  const scale = Math.max(...page.items.map((item) => item.segments.reduce((sum, segment) => sum + segment.size_bytes, 0)));
  const hint = hasCommitLog
    ? "Scattered, long-lived and compacted records move out of the CommitLog into segments of their own partition."
    : "Each block is a segment file; the cleaner wrote the striped ones.";
  return card(hasCommitLog ? "Relocated segments" : "Segment files", hint,
    table(page.items, [
      ["Topic", (item) => topicLink(item.topic)],
      ["Partition", (item) => String(item.partition), "number"],
      ["Newest segments", (item) => segmentBar(item, scale)],
      ["Files", ({ topic, partition, segment_count: files }) => link("segments", { topic, partition }, count(files)), "number"],
      ["Partition size", (item) => size(item.size_bytes), "number"],
    ]),
    pager("storage", query, page));
}

/**
 * The index in log.dirs of the directory whose CommitLog is shown. Undefined if the user may not see the directories.
 * @param {Query} query
 * @param {Broker} broker
 */
function shownDirectory(query, broker) {
  if (query.directory) return Number(query.directory);
  return broker.directories.length > 0 ? broker.directories.findIndex((each) => each.holds_metadata) : undefined;
}

/**
 * @param {Query} query
 * @param {Broker} broker
 */
function directoriesCard(query, broker) {
  const rows = broker.directories.map((each, number) => ({ ...each, number }));
  const shown = shownDirectory(query, broker);
  const hasCommitLog = broker.layout === "commitlog";
  return card("Data directories", hasCommitLog ? "Each has its own CommitLog. Select one to show it below." : "Each partition is in one of them.",
    table(rows, [
      ["Path", (each) => (hasCommitLog && each.online && each.number !== shown ? link("storage", { directory: each.number }, code(each.path)) : code(each.path))],
      ["State", (each) => stateBadge(each.online ? "online" : "offline")],
      ["Note", (each) => (each.holds_metadata ? "holds the metadata" : each.problem)],
    ]));
}

/**
 * A count of what the map covers, with the rest of the broker's total beside it.
 * @param {number} shown
 * @param {number} total
 */
const shownCount = (shown, total) => html("span", {}, count(shown), total > shown && html("small", {}, ` +${count(total - shown)} not shown`));

/**
 * @param {Query} query
 * @param {Broker} broker
 */
export async function storagePage(query, broker) {
  const hasCommitLog = broker.layout === "commitlog";
  const topics = await get("topics", { ...mapFilter(query), limit: 1 });
  return [
    stats({
      Layout: LAYOUT_NAMES[broker.design],
      Topics: shownCount(topics.total, broker.topics),
      Partitions: shownCount(topics.partitions, broker.partitions),
      [broker.clustered ? "Record data on this broker" : "Record data"]: size(topics.size_bytes),
      "Default flush mode": broker.flush_mode,
    }),
    broker.directories.length > 1 && directoriesCard(query, broker),
    await (hasCommitLog ? logMapCard(query, broker) : partitionMapCard(query)),
    hasCommitLog && await filesCard(query),
    await segmentsCard(query, hasCommitLog),
  ];
}

/** @param {Query} query */
export async function segmentsPage(query) {
  const { topic, partition, skip } = query;
  const page = await get("segments", { topic, partition, skip });
  return [card(`Segments of ${topic}-${partition}`, "Oldest first.",
    table(page.items, [
      ["File", (segment) => html("code", { title: segment.file }, segment.file.split("/").at(-1))],
      ["Origin", (segment) => badge(segment.relocated ? "relocated" : "appended")],
      ["Offsets", (segment) => link("records", { topic, partition, offset: segment.base_offset }, offsets(segment)), "number"],
      ["Size", (segment) => size(segment.size_bytes), "number"],
    ], "This partition has no segments."),
    pager("segments", query, page))];
}
