// The list of topics, and the partitions of one.

import { get } from "./api.js";
import { badge, bar, button, bytes, card, code, coordinatorNotice, form, html, link, notice, pager, stacked, stats, table, topicLink, warning } from "./components.js";
import { colour, count, size, time } from "./format.js";
import { groupsTable } from "./groups.js";

/** @import { Broker, Partition, Query, Topic, Traffic } from "./api.js" */

/** The previous refresh of each visit. The router passes the same query object each time. @type {WeakMap<Query, {at: number, topics: Topic[]}>} */
const samples = new WeakMap();

/**
 * Returns a function that formats a counter's increase per second since the previous refresh.
 * @param {Query} query
 * @param {Topic[]} topics
 * @returns {(topic: Topic, counter: keyof Traffic) => string}
 */
function measureRates(query, topics) {
  const previous = samples.get(query);
  const at = performance.now();
  samples.set(query, { at, topics });
  return ({ name, traffic }, counter) => {
    const earlier = previous?.topics.find((topic) => topic.name === name)?.traffic;
    if (!previous || !earlier || !traffic || traffic[counter] < earlier[counter]) return "–";
    const rate = (1000 * (traffic[counter] - earlier[counter])) / (at - previous.at);
    return `${counter === "records_in" ? count(Number(rate.toFixed(rate < 10 ? 1 : 0))) : size(Math.round(rate))}/s`;
  };
}

/** @param {Broker} broker */
const localNotice = (broker) => notice(broker.clustered && "Offsets and sizes cover the replicas on this broker, and rates cover the clients that it serves.");

/** @param {Topic} topic */
function features(topic) {
  return html("span", {},
    topic.internal && badge("internal"),
    topic.view_source && badge(`view of ${topic.view_source}`),
    topic.schedule_target && badge(`schedule for ${topic.schedule_target}`),
    topic.tag_header && badge(`tag: ${topic.tag_header}`),
    topic.key_index && badge("key index"));
}

/** @param {Topic} topic */
const partitionCount = ({ partitions: all, local_partitions: local }) => (local < all ? `${count(local)} of ${count(all)}` : count(all));

/** @param {Query} query */
export const topicsForm = (query) => form("topics", query, "Filter", [["filter", "Topic name contains"]]);

/**
 * @param {Query} query
 * @param {Broker} broker
 */
export async function topicsPage(query, broker) {
  const { filter, skip, sort = "size" } = query;
  const page = await get("topics", { filter, skip, sort });
  const rate = measureRates(query, page.items);
  /** @type {(title: string, order: string) => HTMLElement} */
  const sortBy = (title, order) => link("topics", { filter, sort: order }, title, sort === order && " ▾");
  return [card("Topics", `${count(page.total)} in all, holding ${size(page.size_bytes)} of record batches.`, localNotice(broker),
    stacked(table(page.items, [
      [sortBy("Name", "name"), (topic) => topicLink(topic.name)],
      ["Features", features],
      ["Partitions", partitionCount, "number"],
      ["Offsets", (topic) => count(topic.offsets), "number"],
      ["Records in", (topic) => rate(topic, "records_in"), "number"],
      [sortBy("Size", "size"), (topic) => size(topic.size_bytes), "number"],
      ["Share of space", (topic) => bar(page.size_bytes, [{ value: topic.size_bytes, background: colour(topic.name) }])],
    ], filter ? "No topic matches this filter." : "There are no topics yet. Create one with any Kafka client.")),
    pager("topics", query, page))];
}

/** @param {Query} query */
async function consumersCard(query) {
  const page = await get("groups", { topic: query.topic, sort: "lag", skip: query.skip_groups, limit: 10 });
  const partial = coordinatorNotice(page, "groups");
  return card("Consumers", "Groups that subscribe to this topic or have offsets for it, with their lag on it.", partial,
    groupsTable(page.items, partial ? "No listed group consumes this topic." : "No group consumes this topic."),
    pager("partitions", query, page, "skip_groups"));
}

/**
 * @param {Topic} topic
 * @param {Partition[]} partitions
 */
function scheduleCard(topic, partitions) {
  const led = partitions.flatMap(({ partition, schedule }) => (schedule ? [{ partition, ...schedule }] : []));
  if (!topic.schedule_target && led.length === 0) return null;
  return card("Schedule", "The partitions on this page that this broker leads. Lateness is how long the oldest waiting record is overdue.",
    table(led, [
      ["Partition", ({ partition }) => `${topic.name}-${partition}`],
      ["Waiting", (item) => count(item.waiting), "number"],
      ["Next due (UTC)", (item) => (item.next_due_ms === null ? "–" : time(item.next_due_ms))],
      ["Lateness", (item) => `${count(item.lateness_ms)} ms`, "number"],
      ["Last delivery late by", (item) => `${count(item.last_lateness_ms)} ms`, "number"],
      ["Open transaction", ({ transaction: open }) => (open ? link("transactions", {}, `producer ${open.producer_id}, offset ${count(open.first_offset)}`) : "–")],
      ["Status", (item) => (item.problem ? `blocked: ${item.problem}` : badge(item.loading ? "loading" : "ok")), "wrapped"],
    ], "This broker leads none of these partitions."),
    html("div", { class: "row" }, html("span", {}), button("waiting", { topic: topic.name }, "Waiting records")));
}

/** @param {Query} query */
export const waitingForm = (query) => form("waiting", query, "List", [["topic", "Schedule topic", { required: "" }], ["key", "Key"]]);

/** @param {Query} query */
export async function waitingPage(query) {
  const { topic, key, cursor } = query;
  if (!topic) return [];
  const page = await get("waiting", { topic, key, cursor });
  const { partitions_elsewhere: elsewhere, partitions_incomplete: incomplete } = page;
  return [card("Waiting records", "In the order of their due times. Select an offset to see the record.",
    notice(elsewhere > 0 && `This broker does not lead ${count(elsewhere)} of the partitions. The command braid topic waiting lists all.`),
    warning(incomplete > 0 && `Records of ${count(incomplete)} partitions are missing, because they are loading or have a large open transaction.`),
    table(page.items, [
      ["Due (UTC)", (item) => time(item.due_ms)],
      ["Partition", (item) => String(item.partition), "number"],
      ["Offset", ({ partition, offset }) => link("trace", { topic, partition, offset }, count(offset)), "number"],
      ["Key", (item) => (item.state === "unreadable" ? "–" : bytes(item.key)), "wrapped"],
      ["State", (item) => badge(item.state.replace("_", " "))],
    ], "No record is waiting."),
    html("div", { class: "row" }, topicLink(topic),
      Boolean(cursor) && button("waiting", { topic, key }, "First"), page.next && button("waiting", { topic, key, ...page.next }, "Next")))];
}

/**
 * A user may be allowed to describe a topic but not its configuration, so a failure affects only this card.
 * @param {Query} query
 */
async function configurationCard(query) {
  const page = await get("configs", { topic: query.topic, limit: 500 }).catch((/** @type {Error} */ error) => error);
  if (page instanceof Error) return card("Configuration", page.message);
  const shown = page.items.filter((config) => query.defaults || config.source !== "default");
  return card("Configuration", query.defaults ? "All keys." : "Keys that the topic or the broker sets.",
    table(shown, [
      ["Key", (config) => code(config.name)],
      ["Value", ({ value }) => (value ? code(value) : html("i", { class: "muted" }, value === null ? "null" : "empty")), "wrapped"],
      ["Source", (config) => badge(config.source)],
    ], "All keys have their default values."),
    html("div", { class: "row" }, html("span", {}),
      button("partitions", { ...query, defaults: query.defaults ? null : "shown" }, query.defaults ? "Hide defaults" : "Show defaults")));
}

/** @param {Partition[]} partitions */
function tiersCard(partitions) {
  const rows = partitions.flatMap(({ partition, high_watermark: end, tiering }) => (tiering ? [{ partition, end, ...tiering }] : []));
  if (rows.length === 0) return null;
  /** @type {(begin: number | null, end: number | null) => string} */
  const range = (begin, end) => (begin === null || end === null || begin >= end ? "none" : `${count(begin)} to ${count(end - 1)}`);
  return card("Tiered storage", "The upload lag counts the offsets that are not in the object store yet.",
    table(rows, [
      ["Partition", (row) => String(row.partition)],
      ["Remote offsets", (row) => range(row.remote_start_offset, row.remote_end_offset), "number"],
      ["Remote size", (row) => size(row.remote_bytes), "number"],
      ["Local offsets", (row) => range(row.local_start_offset, row.end), "number"],
      ["Upload lag", (row) => count(row.upload_lag), "number"],
    ]));
}

/**
 * @param {Query} query
 * @param {Broker} broker
 */
export async function partitionsPage(query, broker) {
  const { topic, skip } = query;
  if (!topic) return topicsPage(query, broker);
  const page = await get("partitions", { topic, skip });
  const [summary] = (await get("topics", { topic })).items;
  const rate = measureRates(query, [summary]);
  const largest = Math.max(...page.items.map((item) => item.size_bytes));
  return [
    html("div", { class: "row" }, html("h1", {}, topic), features(summary), link("records", { topic }, "Search records"),
      link("tail", { topic }, "Tail"), link("cluster", { topic: summary.view_source ?? topic }, "Replicas")),
    localNotice(broker),
    stats({
      Partitions: partitionCount(summary),
      Offsets: count(summary.offsets),
      [page.items.some((item) => item.tiering) ? "Local size" : "Size"]: size(summary.size_bytes),
      ...summary.traffic && { "Records in": rate(summary, "records_in"), "Bytes in": rate(summary, "bytes_in"), "Bytes out": rate(summary, "bytes_out") },
    }),
    scheduleCard(summary, page.items),
    tiersCard(page.items),
    await consumersCard(query),
    card(page.total < summary.partitions ? "Partitions on this broker" : "Partitions",
      summary.view_source ? "A view has its source's offsets and stores no records." : "Select a partition to see its newest records.",
      table(page.items, [
        ["Partition", ({ partition }) => link("records", { topic, partition }, `${topic}-${partition}`)],
        ["Start offset", (item) => count(item.start_offset), "number"],
        ["High watermark", (item) => count(item.high_watermark), "number"],
        ["Last stable offset", (item) => count(item.last_stable_offset), "number"],
        ["Segments", ({ partition, segment_count: files }) => (files > 0 ? link("segments", { topic, partition }, count(files)) : "–"), "number"],
        ["Size", (item) => size(item.size_bytes), "number"],
        ["Relative size", (item) => bar(largest, [{ value: item.size_bytes, background: colour(topic, item.partition) }])],
      ], "This broker has no online replica of this topic."),
      pager("partitions", query, page)),
    await configurationCard(query),
  ];
}
