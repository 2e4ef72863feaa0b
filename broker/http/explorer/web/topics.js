// The list of topics, and the partitions of one.

import { get } from "./api.js";
import { badge, bar, card, form, html, link, pager, stats, table, topicLink } from "./components.js";
import { colour, count, size } from "./format.js";
import { RECORDS_PER_PAGE } from "./records.js";

/** @import { Query, Topic } from "./api.js" */

/** @param {Topic} topic */
function features(topic) {
  return html("span", {},
    topic.internal && badge("internal"),
    topic.view_source && badge(`view of ${topic.view_source}`),
    topic.tag_header && badge(`tag: ${topic.tag_header}`),
    topic.key_index && badge("key index"));
}

/** @param {Query} query */
export const topicsForm = (query) => form("topics", query, "Filter", [["filter", "Topic name contains"]]);

/** @param {Query} query */
export async function topicsPage(query) {
  const { filter, skip, sort = "size" } = query;
  const page = await get("topics", { filter, skip, sort });
  /** @type {(title: string, order: string) => HTMLElement} */
  const sortBy = (title, order) => link("topics", { filter, sort: order }, title, sort === order && " ▾");
  return [card("Topics", `${count(page.total)} in all, holding ${size(page.size_bytes)} of record batches.`,
    table(page.items, [
      [sortBy("Name", "name"), (topic) => topicLink(topic.name)],
      ["Features", features],
      ["Partitions", (topic) => count(topic.partitions), "number"],
      ["Offsets", (topic) => count(topic.offsets), "number"],
      [sortBy("Size", "size"), (topic) => size(topic.size_bytes), "number"],
      ["Share of space", (topic) => bar(page.size_bytes, [{ value: topic.size_bytes, background: colour(topic.name) }])],
    ], filter ? "No topic matches this filter." : "There are no topics yet. Create one with any Kafka client."),
    pager("topics", query, page))];
}

/** @param {Query} query */
export async function partitionsPage(query) {
  const { topic, skip } = query;
  if (!topic) return topicsPage({});
  const page = await get("partitions", { topic, skip });
  const [summary] = (await get("topics", { topic })).items;
  const largest = Math.max(...page.items.map((item) => item.size_bytes));
  return [
    html("div", { class: "row" }, html("h1", {}, topic), features(summary), link("records", { topic }, "Search records"),
      link("cluster", { topic: summary.view_source ?? topic }, "Replicas")),
    stats({ Partitions: count(summary.partitions), Offsets: count(summary.offsets), Size: size(summary.size_bytes) }),
    card(page.total < summary.partitions ? "Partitions on this broker" : "Partitions",
      summary.view_source ? "A view has its source's offsets and stores no records." : "Select a partition to see its newest records.",
      table(page.items, [
        ["Partition", ({ partition, start_offset: start, high_watermark: end }) =>
          link("records", { topic, partition, offset: Math.max(start, end - RECORDS_PER_PAGE) }, `${topic}-${partition}`)],
        ["Start offset", (item) => count(item.start_offset), "number"],
        ["High watermark", (item) => count(item.high_watermark), "number"],
        ["Last stable offset", (item) => count(item.last_stable_offset), "number"],
        ["Segments", ({ partition, segment_count: files }) => (files > 0 ? link("segments", { topic, partition }, count(files)) : "–"), "number"],
        ["Size", (item) => size(item.size_bytes), "number"],
        ["Relative size", (item) => bar(largest, [{ value: item.size_bytes, background: colour(topic, item.partition) }])],
      ]),
      pager("partitions", query, page)),
  ];
}
