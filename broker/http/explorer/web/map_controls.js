// The choice of what a map shows, and its legend. Both are kept in the storage page's query.

import { get } from "./api.js";
import { address, html, isReadable, link, swatch } from "./components.js";
import { colour, count } from "./format.js";
import { isRetained } from "./map.js";

/** @import { Query } from "./api.js" */
/** @import { Labels } from "./labels.js" */
/** @import { Drawn } from "./map.js" */

const LEGEND_TOPICS_MAX = 12;
const SUGGESTIONS_MAX = 50;

/** @param {Query} query */
const chosenTopics = (query) => query.topic?.split(",").filter(Boolean) ?? [];

/** The parameters with which the API selects the map's entries. @param {Query} query */
export const mapFilter = (query) => ({ topic: query.topic, internal: String(query.internal === "true") });

/**
 * The newest part of the map, with these topics.
 * @param {Query} query
 * @param {string[]} topics
 */
const showing = (query, topics) => ({ ...query, topic: [...new Set(topics)].join(","), before: undefined, selected: undefined });

/** A field that suggests topics, and adds the one that is entered. @param {Query} query */
function topicField(query) {
  const suggestions = html("datalist", { id: "topic-names" });
  const attributes = { name: "topic", list: "topic-names", placeholder: query.topic ? "Add a topic" : "Choose topics", "aria-label": "Topic to show", autocomplete: "off" };
  const input = /** @type {HTMLInputElement} */ (html("input", attributes));
  const report = (/** @type {Error} */ error) => {
    input.setCustomValidity(error.message);
    input.reportValidity();
  };
  const suggest = async () => {
    const filter = input.value.trim();
    input.setCustomValidity("");
    const { items } = await get("topics", { filter, limit: SUGGESTIONS_MAX });
    if (filter === input.value.trim()) suggestions.replaceChildren(...items.map(({ name }) => html("option", { value: name })));
  };
  const choose = async () => {
    const topic = input.value.trim();
    if (!topic) return;
    const { items: [found] } = await get("topics", { topic });
    location.hash = address("storage", showing(query, [...chosenTopics(query), found.view_source ?? topic]));
  };
  for (const event of ["focus", "input"]) input.addEventListener(event, () => suggest().catch(report));
  input.addEventListener("change", () => choose().catch(report));
  return html("span", {}, input, suggestions);
}

/** @param {Query} query */
function internalSwitch(query) {
  const isOn = query.internal === "true";
  const box = html("input", { type: "checkbox", name: "internal", ...(isOn ? { checked: "" } : {}) });
  box.addEventListener("change", () => {
    location.hash = address("storage", { ...query, internal: isOn ? undefined : "true" });
  });
  return html("label", { title: "Offset commits, metadata, control entries and the batches of deleted topics" }, box, " Internal entries");
}

/** @param {Query} query */
export function mapControls(query) {
  const topics = chosenTopics(query);
  const without = (/** @type {string} */ topic) => address("storage", showing(query, topics.filter((each) => each !== topic)));
  return html("div", { class: "controls" },
    ...topics.map((topic) => html("a", { class: "button", href: without(topic), title: `Remove ${topic}` }, swatch(colour(topic)), `${topic} ×`)),
    topicField(query),
    topics.length > 0 ? link("storage", showing(query, []), "All topics") : internalSwitch(query));
}

/**
 * Lists the topics that were drawn last, which include those of the queues or segments, or all of them on request.
 * @param {Query} query
 * @param {Drawn[]} items
 * @param {Labels} labels
 */
export function legend(query, items, labels) {
  const last = [...new Set(items.filter(isRetained).map((item) => item.topic).reverse())].slice(0, LEGEND_TOPICS_MAX);
  const entries = [...labels].filter(([topic]) => query.legend === "all" || labels.size <= LEGEND_TOPICS_MAX || last.includes(topic)).map(([topic, { number }]) => {
    const parts = [swatch(colour(topic)), number && html("b", {}, `${number} `), topic];
    return isReadable(topic) ? link("partitions", { topic }, ...parts) : html("span", {}, ...parts);
  });
  return html("div", { class: "legend" }, ...entries,
    labels.size > entries.length && html("span", {}, html("a", { class: "more", href: address("storage", { ...query, legend: "all" }) }, `${count(labels.size - entries.length)} more`)),
    items.some((item) => !isRetained(item)) && html("span", { class: "muted" }, swatch("var(--line)"), "control or deleted"),
    items.some((item) => item.relocated) && html("span", { class: "muted" }, "filled: live; outlined: relocated to a segment"));
}
