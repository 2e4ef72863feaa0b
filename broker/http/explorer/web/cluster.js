// The brokers of the cluster, and the replicas of each partition.

import { get } from "./api.js";
import { alertBadge, badge, bar, card, html, link, pager, stateBadge, stats, table, topicLink } from "./components.js";
import { count } from "./format.js";

/** @import { Assignment, Broker, Query, Replica, Responses } from "./api.js" */

/**
 * @param {Responses["brokers"]} page
 * @param {Query} query
 * @param {number} self
 */
function brokersCard(page, query, self) {
  return card("Brokers", "The pages of topics, records and storage show the replicas on this broker.",
    table(page.items, [
      ["Broker", ({ id }) => link("cluster", { broker: id }, `Broker ${id}`)],
      ["State", ({ id, state }) =>
        html("span", {}, stateBadge(state), id === page.controller && badge("controller"), id === self && badge("this broker"))],
      ["Rack", (item) => item.rack ?? "–"],
      ["Listeners", (item) => html("div", {}, ...item.endpoints.map((endpoint) => html("div", {}, endpoint)))],
      ["Replicas", (item) => count(item.replicas), "number"],
      ["Leaders", (item) => count(item.leaders), "number"],
      ["Share of leaders", (item) => bar(page.partitions, [{ value: item.leaders, background: "var(--accent)" }])],
    ]),
    pager("cluster", query, page, "skip_brokers"));
}

/**
 * @param {Replica} replica
 * @param {Assignment} partition
 */
function replicaBadge(replica, partition) {
  const leaderEnd = partition.replicas.find(({ broker }) => broker === partition.leader)?.end_offset ?? null;
  const lag = leaderEnd !== null && replica.end_offset !== null ? `${count(leaderEnd - replica.end_offset)} behind` : "out of sync";
  const notes = [replica.removing ? "leaving" : replica.adding && "joining", replica.online ? !replica.in_sync && lag : "offline"];
  return alertBadge([replica.broker, ...notes.filter(Boolean)].join(" · "), replica.online ? !(replica.in_sync || replica.adding) && "warning" : "problem");
}

/** @param {Assignment} partition */
function phaseBadge({ phase, leader }) {
  if (phase === "electing") return alertBadge(leader < 0 ? "offline" : "read-only", "problem");
  return badge(phase.replace("_", " "));
}

/**
 * @param {Query} query
 * @param {Broker} self
 */
export async function clusterPage(query, self) {
  const { topic, broker, only, skip } = query;
  const brokers = await get("brokers", { skip: query.skip_brokers });
  const page = await get("replicas", { topic, broker, only, skip });
  /** @type {(condition: "under_replicated" | "offline" | "reassigning", severity?: string) => HTMLElement} */
  const filter = (condition, severity = "") =>
    link("cluster", { only: condition }, html("span", { class: brokers[condition] > 0 ? severity : "" }, count(brokers[condition])));
  const title = ["Partitions", topic && `of ${topic}`, broker && `on broker ${broker}`, only && `that are ${only.replace("_", "-")}`];
  return [
    stats({
      Partitions: link("cluster", {}, count(brokers.partitions)),
      "Under-replicated": filter("under_replicated", "warning"),
      Offline: filter("offline", "problem"),
      Reassigning: filter("reassigning"),
    }),
    brokersCard(brokers, query, self.node_id),
    card(title.filter(Boolean).join(" "), "The first replica is the preferred leader.",
      table(page.items, [
        ["Topic", (item) => topicLink(item.topic)],
        ["Partition", (item) => String(item.partition), "number"],
        ["Mode", (item) => item.mode],
        ["State", phaseBadge],
        ["Leader", (item) => (item.leader < 0 ? "–" : String(item.leader)), "number"],
        ["Epoch", (item) => count(item.leader_epoch), "number"],
        ["Replicas", (item) => html("span", {}, ...item.replicas.map((replica) => replicaBadge(replica, item)))],
      ], "There are no such partitions."),
      pager("cluster", query, page)),
  ];
}
