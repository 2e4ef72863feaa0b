// Transactional ids and their open transactions.

import { get } from "./api.js";
import { card, coordinatorNotice, form, pager, stateBadge, table } from "./components.js";
import { count, partitionList, time } from "./format.js";

/** @import { Query } from "./api.js" */

/** @param {Query} query */
export const transactionsForm = (query) => form("transactions", query, "Filter", [["filter", "Transactional id contains"]]);

/** @param {Query} query */
export async function transactionsPage(query) {
  const page = await get("transactions", { filter: query.filter, skip: query.skip });
  const partial = coordinatorNotice(page, "transactional ids");
  const none = partial ? "This broker has no transactional ids to show." : "There are no transactional producers yet.";
  return [card("Transactions", "Open transactions come first: read_committed consumers wait for them.", partial,
    table(page.items, [
      ["Transactional id", (item) => item.transactional_id],
      ["State", (item) => stateBadge(item.state)],
      ["Producer id", (item) => String(item.producer_id), "number"],
      ["Epoch", (item) => String(item.producer_epoch), "number"],
      ["Started (UTC)", (item) => (item.start_time < 0 ? "–" : time(item.start_time))],
      ["Timeout", (item) => `${count(item.timeout_ms)} ms`, "number"],
      ["Partitions", (item) => partitionList(item.partitions.slice(0, 3), item.partition_count)],
    ], query.filter ? "No transactional id on this broker matches this filter." : none),
    pager("transactions", query, page))];
}
