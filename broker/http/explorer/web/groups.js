// Consumer groups and their lag.

import { get } from "./api.js";
import { badge, bar, card, coordinatorNotice, form, html, link, notice, pager, stacked, stateBadge, stats, table, topicLink, warning } from "./components.js";
import { colour, count, partitionList } from "./format.js";

/** @import { ClassicGroup, Group, Query, Reconciliation } from "./api.js" */
/** @import { Child } from "./components.js" */

/** @param {Query} query */
export const groupsForm = (query) => form("groups", query, "Filter", [["filter", "Group name contains"]]);

/** A coordinator of an earlier release does not count them. @param {Group} group */
const unknownPartitions = (group) => group.partitions_unknown ?? group.partitions_unavailable + group.partitions_uncommitted;

/** @param {Group} group */
function lagText(group) {
  const { lag, partitions_unavailable: unavailable } = group;
  if (unknownPartitions(group) + unavailable === 0) return lag === null ? "no offsets" : count(lag);
  const text = lag ? `at least ${count(lag)}` : "unknown";
  return unavailable > 0 || !lag ? html("span", { class: "warning" }, text) : text;
}

/**
 * @param {Group[]} groups
 * @param {string} emptyText
 * @param {(title: string, order: string) => Child} [sortBy] Makes the title of a column that sorts the list. The list of one topic has none.
 */
export function groupsTable(groups, emptyText, sortBy) {
  /** @type {[string, (group: Group) => string, string]} */
  const topics = ["Topics", (group) => count(group.topics), "number"];
  const largest = Math.max(...groups.map((group) => group.lag ?? 0));
  return stacked(table(groups, [
    [sortBy?.("Group", "name") ?? "Group", (group) => link("offsets", { group: group.name }, group.name || "(empty name)")],
    ["Protocol", (group) => group.type],
    ["State", (group) => stateBadge(group.state)],
    ["Members", (group) => count(group.members), "number"],
    ...(sortBy ? [topics] : []),
    [sortBy?.("Lag", "lag") ?? "Lag", lagText, "number"],
    ["Relative lag", (group) => group.lag !== null && bar(largest, [{ value: group.lag, background: "var(--accent)" }])],
  ], emptyText));
}

/** @param {Query} query */
export async function groupsPage(query) {
  const { filter, skip, sort = "lag" } = query;
  const page = await get("groups", { filter, skip, sort });
  const partial = coordinatorNotice(page, "groups");
  const none = partial ? "There are no groups to show." : "There are no consumer groups yet.";
  /** @type {(title: string, order: string) => HTMLElement} */
  const sortBy = (title, order) => link("groups", { filter, sort: order }, title, page.sort === order && " ▾");
  return [card("Consumer groups", "Lag is the distance from the committed offsets to the high watermarks. Groups whose lag is unknown rank first.", partial,
    notice(page.sort !== sort && "There are too many groups to sort them by lag. Filter them first."),
    groupsTable(page.items, filter ? "No group matches this filter." : none, sortBy),
    pager("groups", query, page))];
}

/** @param {ClassicGroup} group */
const classicMembersCard = (group) => card("Members",
  `The group is in generation ${group.generation}.${group.protocol ? ` Protocol type: ${group.protocol_type}. Assignor: ${group.protocol}.` : ""}`,
  table(group.members, [
    ["Member", (member) => html("span", { title: member.id }, member.leader && badge("leader"), member.id)],
    ["Instance", (member) => member.instance_id ?? "–"],
    ["Client", (member) => member.client_id],
    ["Host", (member) => member.client_host],
    ["Assigned", ({ partitions, partition_count: total }) => (partitions ? partitionList(partitions, total ?? 0) : "not decoded"), "wrapped"],
  ], "This group has no members."));

/**
 * @param {Reconciliation} group
 * @param {boolean} hasTasks
 */
const membersCard = (group, hasTasks) => card("Members",
  `The group is in epoch ${group.group_epoch}. The ${group.assignor} assignor computed the target ${hasTasks ? "tasks" : "partitions"} for epoch ${group.assignment_epoch}.`
  + (group.status ? ` ${group.status}` : ""),
  table(group.members, [
    ["Member", (member) => member.id],
    ["Client", (member) => member.client_id],
    ["Protocol", (member) => member.type],
    ["Epoch", (member) => String(member.epoch), "number"],
    ["Assigned", (member) => count(member.assigned) + (member.standby ? ` + ${count(member.standby)} standby` : ""), "number"],
    ["Revoking", (member) => count(member.revoking), "number"],
    ["Target", (member) => count(member.target), "number"],
  ], "This group has no members."));

/** @param {Query} query */
export async function offsetsPage(query) {
  const page = await get("offsets", { group: query.group, skip: query.skip });
  const { name, type, state, members, partitions_unavailable: unavailable } = page.group;
  const uncommitted = unknownPartitions(page.group) - unavailable;
  const largest = Math.max(...page.items.map((item) => item.lag ?? 0));
  return [
    html("h1", {}, name),
    stats({ Protocol: type, State: stateBadge(state), Members: count(members), Partitions: count(page.total + unavailable), Lag: lagText(page.group) }),
    warning(unavailable > 0 && `The offsets and the lag leave out ${count(unavailable)} unavailable ${unavailable > 1 ? "partitions" : "partition"}.`),
    notice(uncommitted > 0
      && `The lag leaves out ${count(uncommitted)} ${uncommitted > 1 ? "partitions" : "partition"} without a valid ${type === "share" ? "start" : "committed"} offset.`),
    page.classic && classicMembersCard(page.classic),
    ...(page.reconciliation ? [membersCard(page.reconciliation, type === "streams")] : []),
    card(type === "share" ? "Start offsets" : "Committed offsets", "Select an offset to see the records that follow it.",
      table(page.items, [
        ["Topic", (item) => topicLink(item.topic)],
        ["Partition", (item) => String(item.partition), "number"],
        [type === "share" ? "Start" : "Committed", ({ topic, partition, committed_offset: offset }) => link("records", { topic, partition, offset }, count(offset)), "number"],
        ["High watermark", (item) => count(item.high_watermark), "number"],
        ["Lag", (item) => (item.lag === null ? "unknown" : count(item.lag)), "number"],
        ["Relative lag", (item) => item.lag !== null && bar(largest, [{ value: item.lag, background: colour(item.topic, item.partition) }])],
      ], unavailable > 0 ? "None of this group's partitions is available." : "This group has not committed any offsets."),
      pager("offsets", query, page)),
  ];
}
