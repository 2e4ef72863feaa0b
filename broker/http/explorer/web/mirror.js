// Topics that are mirrored from another cluster.
import { get } from "./api.js";
import { card, form, html, pager, stateBadge, table, topicLink } from "./components.js";
import { count } from "./format.js";

/** @import { MirrorError, Query } from "./api.js" */

/** @param {Query} query */
export const mirrorForm = (query) => form("mirror", query, "Filter", [["filter", "Topic name contains"]]);

/** @param {MirrorError | null} error */
const errorText = (error) => (error ? html("span", {}, html("span", { class: "badge problem" }, error.cause), error.message) : "–");

/** @param {Query} query */
export async function mirrorPage(query) {
  const page = await get("mirror", { filter: query.filter, skip: query.skip });
  const problem = page.source_error?.cause === "not_configured" && page.total === 0 ? null : page.source_error;
  return [card("Mirror", "Topics that are copied from another cluster with the same offsets. Those with an error come first.",
    problem ? html("p", {}, errorText(problem)) : "",
    table(page.items, [
      ["Topic", (item) => (item.partitions > 0 ? topicLink(item.topic) : item.topic)],
      ["State", (item) => stateBadge(item.state)],
      ["Partitions", (item) => count(item.partitions), "number"],
      ["Lag", (item) => (item.lag === null ? "–" : count(item.lag)), "number"],
      ["Open transactions", (item) => count(item.open_transactions), "number"],
      ["Error", (item) => errorText(item.error)],
    ], query.filter ? "No mirrored topic matches this filter." : "No topic is mirrored. The broker key mirror.bootstrap.servers names a source."),
    pager("mirror", query, page))];
}
