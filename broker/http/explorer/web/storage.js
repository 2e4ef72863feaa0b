// The storage page: the CommitLog and its files, and the partitions that have segments.

import { get } from "./api.js";
import { address, badge, bar, button, card, code, empty, html, isReadable, link, pager, stateBadge, stats, swatch, table, topicLink } from "./components.js";
import { colour, count, offsets, size } from "./format.js";
import { MAP_ENTRIES, isRetained, logMap } from "./log_map.js";

/** @import { Broker, Partition, Query } from "./api.js" */

const LEGEND_TOPICS_MAX = 10;

/** @param {Query} query */
async function mapCard(query) {
  const { items, next } = await get("commitlog/entries", { directory: query.directory, before: query.before, limit: MAP_ENTRIES });
  const topics = [...new Set(items.flatMap((entry) => (isRetained(entry) && entry.topic ? [entry.topic] : [])))].sort();
  const legend = html("div", { class: "legend" },
    ...topics.slice(0, LEGEND_TOPICS_MAX).map((topic) => (isReadable(topic) ? topicLink(topic) : html("span", {}, swatch(colour(topic)), topic))),
    topics.length > LEGEND_TOPICS_MAX && html("span", {}, `${topics.length - LEGEND_TOPICS_MAX} more topics`),
    html("span", { class: "muted" }, swatch("var(--line)"), "control or deleted"),
    items.some((entry) => entry.relocated) && html("span", { class: "muted" }, "filled: in the log; outlined: moved to a segment"));
  return card("CommitLog", "All partitions share one log. Each block is a batch, coloured by topic and shaded by partition. Select one to follow it to its record.",
    items.length > 0 ? html("div", { class: "scroll" }, logMap(items, Number(query.selected))) : empty("No entry starts in this part of the log."),
    html("div", { class: "row" }, legend,
      next && button("storage", { ...query, ...next }, "Older"),
      query.before && button("storage", { directory: query.directory }, "Newest")));
}

/** @param {Query} query */
async function filesCard(query) {
  const files = await get("commitlog/files", { directory: query.directory, skip: query.files, limit: 8 });
  return card("CommitLog files", "Newest first. A file is freed when it holds no live batch.",
    table(files.items, [
      ["File", (file) => link("storage", { ...query, before: file.end_position }, code(file.file))],
      ["Live batches by topic", (file) => bar(file.end_position - file.position, [
        ...file.topics.map(({ topic, size_bytes: value }) => ({ value, background: colour(topic), attributes: { title: `${topic}: ${size(value)}` } })),
        { value: file.topics.reduce((rest, topic) => rest - topic.size_bytes, file.live_bytes), background: "var(--muted)", attributes: { title: "Other topics" } },
      ])],
      ["Live", (file) => size(file.live_bytes), "number"],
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
 * @param {boolean} sharedLog
 */
async function segmentsCard(query, sharedLog) {
  const page = await get("partitions", { only: "segmented", skip: query.skip, limit: 25 });
  if (sharedLog && page.total === 0) return null;
  const scale = Math.max(...page.items.map((item) => item.segments.reduce((sum, segment) => sum + segment.size_bytes, 0)));
  const hint = sharedLog
    ? "Scattered, long-lived and compacted records move out of the CommitLog into segments of their own partition."
    : "Each partition has its own log. Each block is a segment file; the cleaner wrote the striped ones.";
  return card(sharedLog ? "Relocated segments" : "Segments", hint,
    table(page.items, [
      ["Topic", (item) => topicLink(item.topic)],
      ["Partition", (item) => String(item.partition), "number"],
      ["Newest segments", (item) => segmentBar(item, scale)],
      ["Files", ({ topic, partition, segment_count: files }) => link("segments", { topic, partition }, count(files)), "number"],
      ["Partition size", (item) => size(item.size_bytes), "number"],
    ], "This broker stores no records yet."),
    pager("storage", query, page));
}

/**
 * @param {Query} query
 * @param {Broker} broker
 */
function directoriesCard(query, broker) {
  const rows = broker.directories.map((each, number) => ({ ...each, number }));
  const shown = query.directory ? Number(query.directory) : rows.findIndex((each) => each.holds_metadata);
  const sharedLog = broker.layout === "commitlog";
  return card("Data directories", sharedLog ? "Each has its own CommitLog. Select one to show it below." : "Each partition is in one of them.",
    table(rows, [
      ["Path", (each) => (sharedLog && each.online && each.number !== shown ? link("storage", { directory: each.number }, code(each.path)) : code(each.path))],
      ["State", (each) => stateBadge(each.online ? "online" : "offline")],
      ["Note", (each) => (each.holds_metadata ? "holds the metadata" : each.problem)],
    ]));
}

/**
 * @param {Query} query
 * @param {Broker} broker
 */
export async function storagePage(query, broker) {
  const sharedLog = broker.layout === "commitlog";
  const topics = await get("topics", { limit: 1 });
  return [
    stats({
      Layout: sharedLog ? "Shared log" : "Per partition",
      Topics: count(broker.topics),
      Partitions: count(broker.partitions),
      [broker.clustered ? "Record data on this broker" : "Record data"]: size(topics.size_bytes),
      "Default flush mode": broker.flush_mode,
    }),
    broker.directories.length > 1 && directoriesCard(query, broker),
    sharedLog && await mapCard(query),
    sharedLog && await filesCard(query),
    await segmentsCard(query, sharedLog),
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
