// Record search by offset, time, key and tag.

import { get } from "./api.js";
import { button, bytes, card, empty, form, html, link, swatch, table } from "./components.js";
import { colour, count, size, time } from "./format.js";

/** @import { Query } from "./api.js" */

export const RECORDS_PER_PAGE = 25;

/** The broker bounds the work of each request. After this many, the user decides whether to search on. */
const REQUESTS_MAX = 20;

/** @param {Query} query */
export const recordsForm = (query) => form("records", query, "Search", [
  ["topic", "Topic", { required: "" }],
  ["partition", "Partition", { type: "number", min: 0, placeholder: "all" }],
  ["offset", "From offset", { type: "number", min: 0 }],
  ["key", "Key"],
  ["tag", "Tag"],
  ["since", "Since (UTC)", { type: "datetime-local", step: 1 }],
  ["until", "Until (UTC)", { type: "datetime-local", step: 1 }],
]);

/**
 * Converts the value of a time field. Anything else is passed on for the broker to judge.
 * @param {string | undefined} text
 */
function timestamp(text) {
  const parsed = text?.includes("T") ? Date.parse(`${text}Z`) : NaN;
  return Number.isNaN(parsed) ? text : parsed;
}

/** @param {Query} query */
async function search(query) {
  const conditions = { ...query, since: timestamp(query.since), until: timestamp(query.until) };
  const result = await get("records", { ...conditions, limit: RECORDS_PER_PAGE });
  for (let requests = 1; requests < REQUESTS_MAX && result.next && result.items.length < RECORDS_PER_PAGE; requests++) {
    const more = await get("records", { ...conditions, ...result.next, limit: RECORDS_PER_PAGE - result.items.length });
    result.items.push(...more.items);
    result.read_bytes += more.read_bytes;
    result.used_index ||= more.used_index;
    result.next = more.next;
  }
  return result;
}

async function suggestions() {
  const { items } = await get("topics", { sort: "size", limit: 20 });
  const links = items.map(({ name }) => link("records", { topic: name }, swatch(colour(name)), name));
  return card("Records", "Enter a topic above, or start with one of the largest.",
    links.length > 0 ? html("div", { class: "legend" }, ...links) : empty("There are no topics yet."));
}

/** @param {Query} query */
export async function recordsPage(query) {
  const { topic } = query;
  if (!topic) return [await suggestions()];
  const { items, next, used_index: usedIndex, read_bytes: readBytes } = await search(query);
  return [card("Records", "Ordered by partition and offset. Select an offset to see the record and where it is stored.",
    table(items, [
      ["Partition", (record) => String(record.partition), "number"],
      ["Offset", ({ partition, offset }) => link("trace", { topic, partition, offset }, count(offset)), "number"],
      ["Time (UTC)", (record) => time(record.timestamp)],
      ["Key", (record) => bytes(record.key)],
      ["Value", (record) => bytes(record.value)],
      ["Headers", (record) => count(record.header_count), "number"],
    ], next ? "No match so far." : "No record matches."),
    html("div", { class: "row" },
      html("span", { class: "muted" }, `Read ${size(readBytes)} ${usedIndex ? "using an index" : "by scanning"}.`),
      next && button("records", { ...query, ...next }, items.length < RECORDS_PER_PAGE ? "Continue searching" : "Next")))];
}
