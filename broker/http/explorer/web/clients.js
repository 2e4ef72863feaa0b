// The metrics that clients push.

import { get } from "./api.js";
import { badge, brokerList, card, code, empty, facts, form, html, link, notice, pager, stacked, stats, table, warning } from "./components.js";
import { count } from "./format.js";

/** @import { Client, ClientCoverage, Query } from "./api.js" */

const NO_SUBSCRIPTION = "Clients push their metrics once a subscription exists. To create one: braid config set --client-metrics all 'metrics=*' interval.ms=30000";

/** @type {(value: number | null, unit?: string) => string} */
const amount = (value, unit = "") => (value === null ? "–" : `${count(value)}${unit}`);

/** @param {number | null} value */
const milliseconds = (value) => amount(value === null ? null : Math.round(value * 10) / 10, " ms");

/** @type {[title: string, cell: (client: Client) => Node | string][]} */
const INDICATORS = [
  ["Latency", (client) => milliseconds(client.latency_avg_ms)],
  ["Max latency", (client) => milliseconds(client.latency_max_ms)],
  ["Errors", (client) => html("span", { class: client.errors ? "warning" : "" }, amount(client.errors))],
  ["Retries", (client) => amount(client.retries)],
  ["Rebalances", (client) => amount(client.rebalances)],
  ["Rebalance time", (client) => milliseconds(client.rebalance_time_ms)],
];

/** @param {Client} client */
const clientName = (client) => client.client_id || "(no client id)";

/** @param {Client} client */
const software = (client) => `${client.software_name} ${client.software_version}`;

/** @param {Client} client */
const lastPush = (client) => html("span", {}, client.terminated && badge("closed"), `${count(Math.round(client.age_ms / 1000))} s ago`);

/** @param {Record<string, string>} labels */
const labelList = (labels) => Object.entries(labels).map(([name, value]) => `${name}=${value}`).join(", ") || "–";

/** @param {ClientCoverage} coverage */
const coverageWarning = ({ whole_cluster: whole, unreachable_brokers: unreachable }) => warning(
  !whole && "Until every broker has been upgraded, only the clients that push to this broker are shown.",
  unreachable.length > 0 && `The clients of ${brokerList(unreachable)}, which cannot be reached, are missing.`);

/** @param {Query} query */
export const clientsForm = (query) => form("clients", query, "Filter", [["filter", "Client id, instance id or group contains"]]);

/** @param {Query} query */
export async function clientsPage(query) {
  const page = await get("clients", { filter: query.filter, skip: query.skip });
  const none = page.has_subscription ? "No client has pushed metrics yet. A client that started before the first subscription may need a restart." : NO_SUBSCRIPTION;
  /** @type {[string, (client: Client) => Node | string, string][]} */
  const indicators = INDICATORS.map(([title, cell]) => [title, cell, "number"]);
  return [card("Clients", "Clients report these values themselves. Counts are totals since the client started, and a consumer's latency includes the wait for records.",
    coverageWarning(page),
    notice(page.matching > page.total && `Only the first ${count(page.total)} of ${count(page.matching)} clients are listed. Use the filter to find the others.`),
    stacked(table(page.items, [
      ["Client", (client) => link("client", { instance: client.instance_id }, clientName(client)), "wrapped"],
      ["Group", (client) => client.attributes.group_id ?? "–", "wrapped"],
      ["Software", software, "wrapped"],
      ["Host", (client) => client.address],
      ...indicators,
      ["Last push", lastPush, "number"],
    ], query.filter ? "No client matches this filter." : none)),
    pager("clients", query, page))];
}

/** @param {Query} query */
export const clientForm = (query) => form("client", query, "Filter", [["instance", "Client instance id", { required: "" }], ["filter", "Metric name contains"]]);

/** @param {Query} query */
export async function clientPage(query) {
  const page = await get("clients/metrics", { instance: query.instance, filter: query.filter, skip: query.skip });
  const { client } = page;
  if (!client) return [card("Client", "", coverageWarning(page), empty("This client instance is unknown or has expired."))];
  return [
    html("h1", {}, clientName(client)),
    stats(Object.fromEntries(INDICATORS.map(([title, cell]) => [title, cell(client)]))),
    card("Instance", "", coverageWarning(page), facts({
      Software: software(client), Principal: client.principal, Host: client.address, Attributes: labelList(client.attributes),
      "Pushes to": `broker ${client.broker}`, "Last push": lastPush(client),
    })),
    card("Metrics", "The names are those of /metrics?detail=clients.",
      warning(client.series_over_limit > 0 && `${count(client.series_over_limit)} series of the last push exceeded a limit and were dropped.`),
      stacked(table(page.items, [
        ["Name", (series) => code(series.name), "wrapped"],
        ["Labels", (series) => labelList(series.labels), "wrapped"],
        ["Type", (series) => series.type],
        ["Value", (series) => count(series.value), "number"],
      ], "There are no metrics to show.")),
      pager("client", query, page)),
  ];
}
