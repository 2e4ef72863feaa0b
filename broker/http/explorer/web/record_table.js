// Records as the rows of a table, and one record in full.

import { alertBadge, bytes, facts, html, link, table } from "./components.js";
import { count, time } from "./format.js";
import { payload, schemaBadge } from "./payload.js";

/** @import { KafkaRecord } from "./api.js" */

const TRANSACTION_NOTES = {
  open: "Open: read_committed consumers wait for its outcome.",
  committed: "Committed.",
  aborted: "Aborted: read_committed consumers skip this record.",
};

/** @param {KafkaRecord} record */
function transactionBadge({ transaction }) {
  if (transaction === "aborted") return html("span", { class: "badge problem" }, "aborted");
  return transaction === "open" && alertBadge("open transaction", "warning");
}

/** @param {KafkaRecord} record */
export function recordFacts(record) {
  const headers = record.headers.map(({ key, value }) => html("div", {}, bytes(key), " = ", bytes(value)));
  const omitted = record.header_count - headers.length;
  return facts({
    ...record.transaction && { Transaction: TRANSACTION_NOTES[record.transaction] },
    "Time (UTC)": time(record.timestamp),
    Key: payload(record.key),
    Headers: headers.length > 0 ? html("div", {}, ...headers, omitted > 0 && `and ${count(omitted)} more`) : "none",
    Value: payload(record.value),
  });
}

/**
 * Shows and hides the whole record below its row.
 * @param {KafkaRecord} record
 */
function detailsButton(record) {
  const button = html("button", { class: "button", "aria-expanded": "false" }, "Show");
  button.addEventListener("click", () => {
    const row = /** @type {HTMLTableRowElement} */ (button.closest("tr"));
    const opens = button.ariaExpanded === "false";
    if (opens) row.after(html("tr", { class: "opened" }, html("td", { colspan: row.cells.length }, recordFacts(record))));
    else row.nextElementSibling?.remove();
    button.ariaExpanded = String(opens);
    button.textContent = opens ? "Hide" : "Show";
  });
  return button;
}

/**
 * @param {string} topic
 * @param {KafkaRecord[]} records
 * @param {string} emptyText
 */
export function recordTable(topic, records, emptyText) {
  return html("div", { class: "records" }, table(records, [
    ["Partition", (record) => String(record.partition), "number partition"],
    ["Offset", ({ partition, offset }) => link("trace", { topic, partition, offset }, count(offset)), "number offset"],
    ["Time (UTC)", (record) => time(record.timestamp), "time"],
    ["Key", (record) => html("span", {}, schemaBadge(record.key), bytes(record.key)), "key"],
    ["Value", (record) => html("span", { class: record.transaction ?? "" }, transactionBadge(record), schemaBadge(record.value), bytes(record.value)), "value"],
    ["Headers", (record) => count(record.header_count), "number headers"],
    ["Details", detailsButton],
  ], emptyText));
}
