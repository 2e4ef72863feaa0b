// Building blocks of the pages. Strings always become text nodes: nothing in the explorer parses HTML.

import { lastPageStart, queryString } from "./api.js";
import { colour, count, size } from "./format.js";

/** @import { Bytes, Coordinators, Page, Query, QueryValues } from "./api.js" */
/** @typedef {Node | string | false | null | undefined} Child */
/** @typedef {Record<string, string | number>} Attributes */

/**
 * @template {HTMLElement | SVGElement} T
 * @param {T} node
 * @param {Attributes} attributes
 * @param {Child[]} children
 */
function fill(node, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (name === "style") node.style.cssText = String(value); // The content security policy forbids the attribute.
    else node.setAttribute(name, String(value));
  }
  for (const child of children) if (child) node.append(child);
  return node;
}

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => HTMLElement} */
export const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);

/** @type {(tag: string, attributes: Attributes, ...children: Child[]) => SVGElement} */
export const svg = (tag, attributes, ...children) => fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);

/** @type {(page: string, values: QueryValues) => string} */
export const address = (page, values) => `#${page}${queryString(values)}`;

/** @type {(page: string, values: QueryValues, ...children: Child[]) => HTMLElement} */
export const link = (page, values, ...children) => html("a", { href: address(page, values) }, ...children);

/** @type {(page: string, values: QueryValues, label: string) => HTMLElement} */
export const button = (page, values, label) => html("a", { class: "button", href: address(page, values) }, label);

/** @type {(title: string, hint: string, ...children: Child[]) => HTMLElement} */
export const card = (title, hint, ...children) =>
  html("section", { class: "card" }, html("h2", {}, title), html("p", { class: "hint" }, hint), ...children);

/** @param {string} text */
export const badge = (text) => html("span", { class: "badge" }, text);

/** States in which something does not work, and states that need attention if they last. All others are healthy. */
const PROBLEM_STATES = ["offline", "fenced", "stopped", "Dead"];
const WARNING_STATES = ["PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling", "NotReady", "PrepareAbort",
  "starting", "promoting", "stopping"];

/** @type {(text: string, severity: "problem" | "warning" | false) => HTMLElement} */
export const alertBadge = (text, severity) => html("span", { class: severity ? `badge ${severity}` : "badge" }, text);

/** The state of a broker, directory, group, transaction or mirror, in the colour of its severity. @param {string} state */
export const stateBadge = (state) => alertBadge(state, PROBLEM_STATES.includes(state) ? "problem" : WARNING_STATES.includes(state) && "warning");

/** Monospaced text. A path wraps after its slashes. @param {string} text */
export const code = (text) => html("code", {}, ...text.split(/(?<=\/)/).flatMap((part) => [part, html("wbr", {})]));

/** @param {string} text */
export const empty = (text) => html("p", { class: "empty" }, text);

/** Says what a page leaves out. Null if no sentence applies. @param {(string | false)[]} sentences */
export const notice = (...sentences) => (sentences.some(Boolean) ? html("p", { class: "notice" }, sentences.filter(Boolean).join(" ")) : null);

/** A notice that something is missing because of a fault. @param {(string | false)[]} sentences */
export function warning(...sentences) {
  const node = notice(...sentences);
  node?.classList.add("warning");
  return node;
}

/** @param {number[]} ids */
export const brokerList = (ids) => `${ids.length > 1 ? "brokers" : "broker"} ${new Intl.ListFormat("en").format(ids.map(String))}`;

/**
 * Null if the list of groups or transactional ids is that of the whole cluster.
 * @param {Coordinators} list
 * @param {string} things
 */
export function coordinatorNotice({ loading, other_coordinators: others, coordinator_offline: offline, unreachable_brokers: unreachable = [] }, things) {
  return (offline || loading || unreachable.length > 0 ? warning : notice)(
    unreachable.length > 0 && `The ${things} of ${brokerList(unreachable)}, which cannot be reached, are missing.`,
    others.length > unreachable.length && `Only the ${things} that this broker coordinates are listed. Any others are in the explorer of ${brokerList(others)}.`,
    offline && `A coordinator is offline, so ${things} may be missing.`,
    loading && `Some ${things} are still loading.`);
}

/** @param {string} background */
export const swatch = (background) => html("span", { class: "swatch", style: `background: ${background}` });

/** @param {string} topic */
export const topicLink = (topic) => link("partitions", { topic }, swatch(colour(topic)), topic);

/** Whether clients can read the topic. The broker's other partitions appear only in the storage maps. @param {string} topic */
export const isReadable = (topic) => !["__cluster_metadata", "__braid_relocations"].includes(topic);

/** @param {Record<string, Child>} values */
const terms = (values) => Object.entries(values).map(([name, value]) => [html("dt", {}, name), html("dd", {}, value)]);

/** Headline figures. @param {Record<string, Child>} values */
export const stats = (values) => html("dl", { class: "stats" }, ...terms(values).map((term) => html("div", {}, ...term)));

/** @param {Record<string, Child>} values */
export const facts = (values) => html("dl", { class: "facts" }, ...terms(values).flat());

/**
 * A stacked bar whose full width stands for `total`.
 * @param {number} total
 * @param {{value: number, background: string, attributes?: Attributes}[]} parts
 */
export function bar(total, parts) {
  const pieces = parts.filter((part) => part.value > 0).map(({ value, background, attributes = {} }) =>
    html(attributes.href ? "a" : "span", { ...attributes, style: `width: ${(100 * value) / total}%; background: ${background}` }));
  return html("div", { class: "bar" }, ...pieces);
}

/**
 * @template T
 * @param {T[]} items
 * @param {[title: Child, cell: (item: T) => Child, className?: string][]} columns
 */
export function table(items, columns, emptyText = "Nothing to show.") {
  if (items.length === 0) return empty(emptyText);
  const head = html("tr", {}, ...columns.map(([title, , className = ""]) => html("th", { class: className, scope: "col" }, title)));
  const rows = items.map((item) => html("tr", {}, ...columns.map(([, cell, className = ""]) => html("td", { class: className }, cell(item)))));
  return html("div", { class: "scroll" }, html("table", {}, html("thead", {}, head), html("tbody", {}, ...rows)));
}

/**
 * Makes a table() readable on a phone: each row becomes its first cell, with the labelled numbers below it.
 * @param {HTMLElement} node
 */
export function stacked(node) {
  const titles = [...node.querySelectorAll("th")].map((title) => title.textContent?.replace(" ▾", "") ?? "");
  for (const cell of node.querySelectorAll("td")) cell.dataset.label = titles[cell.cellIndex];
  node.classList.add("stacked");
  return node;
}

/**
 * @param {string} page
 * @param {Query} query
 * @param {Page<unknown>} result
 */
export function pager(page, query, result, parameter = "skip") {
  const { items, total, skip, limit } = result;
  if (skip === 0 && total <= limit) return null;
  /** @type {(label: string, target: number) => HTMLElement} */
  const jump = (label, target) => button(page, { ...query, [parameter]: target }, label);
  return html("div", { class: "row" },
    html("span", { class: "muted" }, items.length > 0 && `${count(skip + 1)}–${count(skip + items.length)} of ${count(total)}`),
    ...(skip > 0 ? [jump("First", 0), jump("Previous", Math.max(0, skip - limit))] : []),
    ...(skip + limit < total ? [jump("Next", skip + limit), jump("Last", lastPageStart(result))] : []));
}

/**
 * @param {string} name
 * @param {string | undefined} value
 * @param {Attributes} attributes
 * @param {Record<string, string>} [choices] Labels by value.
 */
function field(name, value, attributes, choices) {
  if (!choices) return html("input", { name, value: value ?? "", autocomplete: "off", ...attributes });
  return html("select", { name, ...attributes }, ...Object.entries(choices).map(([choice, label]) =>
    html("option", choice === value ? { value: choice, selected: "" } : { value: choice }, label)));
}

/**
 * A form that navigates to `page` with its fields as the query.
 * @param {string} page
 * @param {Query} query
 * @param {string} action
 * @param {[name: string, label: string, attributes?: Attributes, choices?: Record<string, string>][]} fields
 */
export function form(page, query, action, fields) {
  const labels = fields.map(([name, label, attributes = {}, choices]) => html("label", {}, label, field(name, query[name], attributes, choices)));
  const node = html("form", { class: "card" }, ...labels, html("button", {}, action));
  node.addEventListener("submit", (event) => {
    event.preventDefault();
    const inputs = [...node.querySelectorAll("input"), ...node.querySelectorAll("select")];
    const target = address(page, Object.fromEntries(inputs.map((input) => [input.name, input.value])));
    if (location.hash === target) dispatchEvent(new HashChangeEvent("hashchange"));
    else location.hash = target;
  });
  return node;
}

/**
 * A key, value or header. Null, empty, binary and truncated data are marked as such.
 * @param {Bytes} value
 */
export function bytes(value) {
  if (!value?.size_bytes) return html("i", { class: "muted" }, value ? "empty" : "null");
  return html("span", {}, value.encoding === "hex" && badge("hex"), value.truncated && badge(`start of ${size(value.size_bytes)}`), html("code", {}, value.data));
}
