// Transactional ids and their open transactions.

import { get } from "./api.js";
import { badge, card, form, pager, table } from "./components.js";
import { count, time } from "./format.js";

/** @import { Query, Transaction } from "./api.js" */

/** @param {Query} query */
export const transactionsForm = (query) => form("transactions", query, "Filter", [["filter", "Transactional id contains"]]);

/** @param {Transaction} transaction */
function partitionList({ partitions, partition_count: total }) {
  const names = partitions.slice(0, 3).map(({ topic, partition }) => `${topic}-${partition}`);
  return total > names.length ? `${names.join(", ")} and ${count(total - names.length)} more` : names.join(", ") || "–";
}

/** @param {Query} query */
export async function transactionsPage(query) {
  const page = await get("transactions", { filter: query.filter, skip: query.skip });
  const note = "Transactional ids that this broker coordinates. Open transactions come first: read_committed consumers wait for them.";
  return [card("Transactions", page.loading ? "Some transactional ids are still loading." : note,
    table(page.items, [
      ["Transactional id", (item) => item.transactional_id],
      ["State", (item) => badge(item.state)],
      ["Producer id", (item) => String(item.producer_id), "number"],
      ["Epoch", (item) => String(item.producer_epoch), "number"],
      ["Started", (item) => (item.start_time < 0 ? "–" : time(item.start_time))],
      ["Timeout", (item) => `${count(item.timeout_ms)} ms`, "number"],
      ["Partitions", partitionList],
    ], query.filter ? "No transactional id matches this filter." : "There are no transactional producers yet."),
    pager("transactions", query, page))];
}
