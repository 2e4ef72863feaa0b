// Renders the results that are embedded in report.html. Medians and verdicts are computed by `braid compare`, not here.

/**
 * @typedef {{samples: number[], median?: number, min?: number, max?: number, error?: string, mark?: string, mark_reason?: string,
 *   marked_rounds?: number[]}} Cell
 * @typedef {{winner: string | null, factor: number | null, text: string, mark?: string}} Verdict
 * @typedef {{partitions: number, cells: Record<string, Cell>, versus: Record<string, Verdict>, implementation?: Verdict}} Row
 * @typedef {{id: string, kind: string, title: string, unit: string, better: string, explanation: string, minimum_size?: string, is_count: boolean,
 *   versus: Record<string, string>, designs: string, implementation?: string, causes: string[], rows: Row[]}} Metric
 * @typedef {{title: string, metric: string, partitions: number, verdict: Verdict, cause: string, hybrid: string, cloud: Record<string, number>,
 *   cloud_unit: string}} AnswerRow
 * @typedef {{layout: string | null, statements: {topic: string, text: string}[], settings: {setting: string, reason: string}[]}} Recommendation
 * @typedef {{name: string, partitions: number, traffic_share: number, busiest_partition_share: number, stored_bytes: number,
 *   batch_bytes: number, records_per_batch: number, compression_ratio: number, codecs: string[], configs: Record<string, string>}} Topic
 * @typedef {{sampled_batches: number, sampled_bytes: number, views: string[], topics: Topic[]}} Traffic
 * @typedef {{id: string, name: string, version: string, settings: Record<string, string>}} Broker
 * @typedef {{cpu: string, cores: number, memory_bytes: number, kernel: string, file_system: string}} Machine
 * @typedef {{loopback: string, congestion_control: string, foreign_cores: number, written_bytes: number,
 *   rounds: {case: string, partitions: number, round: number, change: string}[]}} Conditions
 * @typedef {{name: string, begin_seconds: number, seconds: number, read_mib_per_second?: number, write_latency_ms: Record<string, number>,
 *   disk?: Record<string, number>}} Phase
 * @typedef {{broker: string, partitions: number, round: number, phases: Phase[], timeline: Record<string, number>[], notes: string[]}} Site
 * @typedef {{started_at: string, seconds: number, complete: boolean, command: string, machine: Machine, conditions: Conditions, brokers: Broker[],
 *   tie_rule: string, warnings: string[], failures: string[], marks: string[], metrics: Metric[], recommendation: Recommendation,
 *   answer: {rows: AnswerRow[], notes: string[]},
 *   traffic: Traffic | null, simulated_disk: {name: string, fsync_latency_ms: number, iops: number} | null, disk_model: string | null, sites: Site[],
 *   jvm_warm_ups: {load: string, seconds: number, rates: number[]}[]}} Results
 */

const Chart = Reflect.get(window, "Chart");
/** @type {Results} */
const results = JSON.parse(byId("data").textContent ?? "");
const brokers = ["shared-log", "partition", "commitlog", "kafka"].flatMap((id) => results.brokers.filter((each) => each.id === id));
const brokerIds = brokers.map(({ id }) => id);
const nameOf = (/** @type {string} */ id) => brokers[brokerIds.indexOf(id)].name;
const resultMetrics = results.metrics.filter((metric) => metric.kind === "result");

/** @param {string} id */
function byId(id) {
  return /** @type {HTMLElement} */ (document.getElementById(id));
}

/**
 * Creates an element. Strings among the children become text, never markup.
 * @param {string} tag
 * @param {Record<string, string>} attributes
 * @param {(Node | string)[]} children
 */
function element(tag, attributes = {}, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  node.append(...children);
  return node;
}

/**
 * On a narrow screen, each row of a table of the class "stack" becomes a block whose cells carry their column's name.
 * @param {string[]} columns
 * @param {{label: Node | string, cells: Element[], kind?: string}[]} rows
 */
function table(columns, rows, kind = "") {
  const head = element("thead", {}, element("tr", {}, ...columns.map((name) => element("th", { scope: "col" }, name))));
  const body = rows.map((row) => {
    row.cells.forEach((cell, i) => cell.setAttribute("data-column", columns[i + 1] ?? ""));
    return element("tr", { class: row.kind ?? "" }, element("th", { scope: "row" }, row.label), ...row.cells);
  });
  return element("div", { class: "scroll" }, element("table", { class: kind }, columns.length > 0 ? head : "", element("tbody", {}, ...body)));
}

/** @param {number} value */
function formatNumber(value) {
  return value.toLocaleString("en-US", value < 100 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });
}

/** @param {number} count */
function formatPartitions(count) {
  return `${formatNumber(count)} partition${count === 1 ? "" : "s"}`;
}

/** @param {number} bytes */
function formatBytes(bytes) {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${formatNumber(bytes / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB"][power]}`;
}

/** @param {Cell} cell */
function formatRange({ samples }) {
  return samples.length === 1 ? "one round" : `${formatNumber(Math.min(...samples))} to ${formatNumber(Math.max(...samples))}`;
}

/** @param {string} name A custom property of the style sheet. */
function colour(name) {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

// The drawings of the layouts.

const ARRIVALS = ["A0", "B0", "C0", "B1", "A1", "C1", "A2", "C2", "B2"];
const BATCH_PITCH = 44;

/**
 * @param {Element} svg
 * @param {string} tag
 * @param {Record<string, string | number>} attributes
 */
function draw(svg, tag, attributes, text = "") {
  const node = svg.appendChild(document.createElementNS(svg.namespaceURI, tag));
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, String(value));
  node.textContent = text;
}

/**
 * @param {Element} svg
 * @param {number} top
 * @param {string} name
 * @param {string[]} batches
 */
function drawLog(svg, top, name, batches) {
  const width = batches.length * BATCH_PITCH + 4;
  draw(svg, "text", { x: 1, y: top + 13 }, name);
  draw(svg, "rect", { class: "file", x: 1, y: top + 20, width, height: 34, rx: 5 });
  draw(svg, "text", { class: "fsync", x: width + 10, y: top + 41 }, "← fsync");
  batches.forEach((batch, i) => {
    draw(svg, "rect", { class: batch[0], fill: "currentColor", x: 5 + i * BATCH_PITCH, y: top + 24, width: 40, height: 26, rx: 3 });
    draw(svg, "text", { class: "label", x: 25 + i * BATCH_PITCH, y: top + 41 }, batch);
  });
}

function drawHybrid() {
  const svg = byId("commitlog-drawing");
  drawLog(svg, 0, "CommitLog", ARRIVALS);
  ["A", "B", "C"].forEach((partition, i) => {
    const left = 11 + i * 138;
    draw(svg, "rect", { class: "file", x: left, y: 124, width: 2 * BATCH_PITCH + 4, height: 34, rx: 5 });
    draw(svg, "text", { x: left + 46, y: 175, "text-anchor": "middle" }, `Segment of ${partition}`);
    [`${partition}0`, `${partition}1`].forEach((batch, offset) => {
      const from = 25 + ARRIVALS.indexOf(batch) * BATCH_PITCH;
      const to = left + 24 + offset * BATCH_PITCH;
      draw(svg, "path", { class: partition, fill: "none", stroke: "currentColor", "stroke-dasharray": "4 3", d: `M${from} 50 C${from} 95 ${to} 85 ${to} 128` });
      draw(svg, "rect", { class: partition, fill: "currentColor", x: to - 20, y: 128, width: 40, height: 26, rx: 3 });
      draw(svg, "text", { class: "label", x: to, y: 145 }, batch);
    });
  });
  draw(svg, "text", { x: 360, y: 95 }, "copied later");
}

function drawDesigns() {
  drawHybrid();
  const shared = byId("shared-log-drawing");
  const separate = byId("partition-drawing");
  drawLog(shared, 0, "CommitLog", ARRIVALS);
  ["A", "B", "C"].forEach((partition, i) => {
    const batches = ARRIVALS.filter((batch) => batch.startsWith(partition));
    const left = 11 + i * 138;
    draw(shared, "rect", { class: "file", x: left, y: 136, width: 104, height: 22, rx: 5 });
    draw(shared, "text", { x: left + 52, y: 175, "text-anchor": "middle" }, `ConsumeQueue ${partition}`);
    batches.forEach((batch, offset) => {
      const from = left + 22 + offset * 30;
      const to = 25 + ARRIVALS.indexOf(batch) * BATCH_PITCH;
      draw(shared, "circle", { class: partition, fill: "currentColor", cx: from, cy: 147, r: 5 });
      draw(shared, "path", { class: partition, fill: "none", stroke: "currentColor", d: `M${from} 147 C${from} 90 ${to} 100 ${to} 50` });
    });

    const top = i * 62;
    drawLog(separate, top, `Segment of ${partition}`, batches);
    [".index", ".timeindex"].forEach((name, j) => {
      draw(separate, "rect", { class: "file", x: 240 + j * 96, y: top + 26, width: 86, height: 22, rx: 5 });
      draw(separate, "text", { x: 283 + j * 96, y: top + 41, "text-anchor": "middle" }, name);
    });
  });
}

// The answer.

/** @param {AnswerRow} row */
function answerRow({ title, metric: id, partitions, verdict, cause, hybrid, cloud, cloud_unit }) {
  const [{ unit, rows }] = results.metrics.filter((metric) => metric.id === id);
  const [{ cells }] = rows.filter((row) => row.partitions === partitions);
  const rounded = (/** @type {number} */ value) => value.toLocaleString("en-US", { maximumSignificantDigits: 2 });
  const values = brokerIds.map((broker) => {
    const { median, mark, error } = cells[broker];
    const measured = median === undefined ? (error ? "failed" : "-") : rounded(median) + (mark ? "*" : "");
    return element("td", {}, measured, broker in cloud ? element("small", {}, rounded(cloud[broker])) : "");
  });
  const calculated = Object.keys(cloud).length > 0 ? element("small", {}, `cloud volume, calculated (${cloud_unit})`) : "";
  const winner = element("strong", { class: verdict.winner ?? "" }, verdict.text);
  return {
    label: element("span", {}, `${title} (${unit})`, calculated),
    cells: [...values, element("td", {}, winner, element("small", {}, `${formatPartitions(partitions)}. ${cause} ${hybrid}`))],
  };
}

function showAnswer() {
  const { rows, notes } = results.answer;
  const { statements, settings } = results.recommendation;
  byId("answer").append(
    rows.length > 0 ? table(["", ...brokerIds.map(nameOf), "winner"], rows.map(answerRow), "stack") : "",
    ...statements.map(({ topic, text }) => element("p", { class: topic }, text)),
    ...settings.map(({ setting, reason }) => element("p", { class: "muted" }, "Set ", element("code", {}, setting), ` ${reason}.`)),
    ...notes.map((text) => element("p", { class: "muted" }, text)),
  );
}

/** @param {Topic} topic */
function describeRetention({ configs }) {
  const policy = configs["cleanup.policy"] ?? "delete";
  if (!policy.includes("delete")) return policy;
  const hours = Number(configs["retention.ms"] ?? -1) / 3_600_000;
  const bytes = Number(configs["retention.bytes"] ?? -1);
  const limits = [policy.includes("compact") && "compact", hours >= 0 && `${formatNumber(hours)} h`, bytes >= 0 && formatBytes(bytes)];
  return limits.filter(Boolean).join(", ") || "unlimited";
}

/** @param {Traffic} traffic */
function showTraffic({ sampled_batches, sampled_bytes, views, topics }) {
  const shown = topics.slice(0, 30);
  const rows = shown.map((topic) => ({
    label: topic.name,
    cells: [
      formatNumber(topic.partitions),
      `${formatNumber(100 * topic.traffic_share)} %`,
      `${formatNumber(100 * topic.busiest_partition_share)} %`,
      formatBytes(topic.batch_bytes),
      formatNumber(topic.records_per_batch),
      topic.codecs.length > 0 ? `${topic.codecs.join(", ")} (${topic.compression_ratio.toFixed(1)}×)` : "empty topic",
      describeRetention(topic),
      formatBytes(topic.stored_bytes),
    ].map((text) => element("td", {}, text)),
  }));
  const columns = ["Topic", "partitions", "share of bytes", "busiest partition", "batch size", "records per batch", "compression", "retention", "stored"];
  const more = shown.length < topics.length ? ` These are the ${shown.length} busiest of ${topics.length} topics; results.json has all.` : "";
  byId("traffic").append(
    element("p", { class: "muted" }, `The replay used ${formatNumber(sampled_batches)} sampled batches (${formatBytes(sampled_bytes)}).${more}`),
    views.length > 0 ? element("p", { class: "muted" }, `Views that were left out, because they store nothing: ${views.join(", ")}.`) : "",
    element("article", { class: "card" }, table(columns, rows, "stack")),
  );
}

/** @param {Metric} metric */
function causesOf(metric) {
  return metric.causes.flatMap((id) => results.metrics.filter((each) => each.id === id));
}

// The charts.

/**
 * Draws the range of the rounds through each point.
 * @param {any} chart
 * @param {Metric} metric
 */
function drawWhiskers(chart, metric) {
  const { ctx, scales } = chart;
  ctx.save();
  brokerIds.forEach((id, dataset) => {
    if (!chart.isDatasetVisible(dataset)) return;
    ctx.strokeStyle = colour(chart.config.type === "bar" ? "text" : id);
    metric.rows.forEach(({ cells }, i) => {
      if (cells[id].min === cells[id].max) return;
      const { x } = chart.getDatasetMeta(dataset).data[i];
      const [low, high] = [cells[id].min, cells[id].max].map((value) => scales.y.getPixelForValue(value));
      ctx.stroke(new Path2D(`M${x - 5} ${low} h10 M${x} ${low} V${high} M${x - 5} ${high} h10`));
    });
  });
  ctx.restore();
}

/**
 * The value axis starts at zero, unless that would flatten the smaller values into one line.
 * @param {Metric} metric
 */
function valueAxis(metric) {
  const values = metric.rows.flatMap((row) => Object.values(row.cells).flatMap((cell) => (cell.error ? [] : cell.samples)));
  const [low, high] = [Math.min(...values), Math.max(0, ...values)];
  const logarithmic = metric.rows.length > 2 && low > 0 && high / low > 25;
  const axis = { title: { display: true, text: metric.unit + (logarithmic ? " (log scale)" : "") }, grid: { color: colour("line") } };
  if (!logarithmic) return { ...axis, beginAtZero: true, suggestedMax: high, ticks: { maxTicksLimit: 7, callback: formatNumber } };
  const powersOfTen = (/** @type {number} */ value) => (value.toExponential(1).startsWith("1.0") ? formatNumber(value) : null);
  return { ...axis, type: "logarithmic", suggestedMin: low, suggestedMax: high, ticks: { autoSkip: false, callback: powersOfTen } };
}

/** @param {Metric} metric */
function drawChart(metric) {
  const canvas = byId(metric.id).querySelector("canvas");
  const datasets = brokerIds.map((id, i) => ({
    label: nameOf(id),
    data: metric.rows.map((row) => row.cells[id].median ?? null),
    borderColor: colour(id),
    backgroundColor: colour(id),
    borderWidth: 2,
    pointStyle: ["circle", "rect", "triangle", "rectRot"][i],
    pointRadius: 4,
    maxBarThickness: 70,
  }));
  const describePoint = (/** @type {{dataset: {label: string}, datasetIndex: number, dataIndex: number}} */ { dataset, datasetIndex, dataIndex }) => {
    const cell = metric.rows[dataIndex].cells[brokerIds[datasetIndex]];
    return `${dataset.label}: ${cell.median === undefined ? "no result" : `${formatNumber(cell.median)} (${formatRange(cell)})`}`;
  };
  Chart.defaults.color = colour("muted");
  Chart.getChart(canvas)?.destroy();
  new Chart(canvas, {
    type: metric.rows.length > 2 ? "line" : "bar",
    data: { labels: metric.rows.map((row) => formatNumber(row.partitions)), datasets },
    options: {
      animation: false,
      maintainAspectRatio: false,
      interaction: { mode: "index", intersect: false },
      scales: { x: { offset: true, title: { display: true, text: "partitions" }, grid: { display: false } }, y: valueAxis(metric) },
      plugins: { legend: { align: "end", labels: { usePointStyle: true, boxHeight: 7 } }, tooltip: { callbacks: { label: describePoint } } },
    },
    plugins: [{ id: "whiskers", afterDatasetsDraw: (/** @type {unknown} */ chart) => drawWhiskers(chart, metric) }],
  });
}

/** @param {Cell} cell */
function valueCell(cell) {
  if (cell.median === undefined) return element("td", { class: "muted" }, cell.error ? "no result" : "-");
  const mark = cell.mark ? element("small", { class: "mark", title: cell.mark_reason ?? "" }, cell.mark) : "";
  const rounds = cell.marked_rounds ? element("small", { class: "mark" }, `machine changed in round ${cell.marked_rounds.join(", ")}`) : "";
  return element("td", {}, formatNumber(cell.median), element("small", {}, formatRange(cell)), mark, rounds);
}

/**
 * Each row of a result, followed by those of its causes.
 * @param {Metric} metric
 * @param {Metric[]} causes
 */
function valuesTable(metric, causes) {
  const rows = metric.rows.flatMap(({ partitions, cells }) => [
    { label: formatPartitions(partitions), cells: brokerIds.map((id) => valueCell(cells[id])), kind: "result" },
    ...causes.map((cause) => {
      const values = brokerIds.map((id) => {
        const cell = cause.rows.find((row) => row.partitions === partitions)?.cells[id];
        const mark = cell?.mark === "other I/O" ? element("small", { class: "mark" }, cell.mark) : "";
        return element("td", {}, cell?.median === undefined ? "-" : formatNumber(cell.median), mark);
      });
      return { label: `${cause.title} (${cause.unit})`, cells: values, kind: "cause" };
    }),
  ]);
  return table(["", ...brokerIds.map(nameOf)], rows, "values");
}

/** @param {Metric} metric */
function metricCard(metric) {
  const causes = causesOf(metric);
  const fact = (/** @type {string} */ label, /** @type {string} */ text) => element("p", {}, element("strong", {}, `${label}: `), text);
  return element(
    "article",
    { class: "card", id: metric.id },
    element("h3", {}, metric.title),
    element("p", { class: "muted" }, `${metric.unit}, ${metric.better} is better`),
    element("p", { class: "muted" }, metric.explanation),
    element("div", { class: "chart" }, element("canvas", { role: "img", "aria-label": `${metric.title}: ${metric.designs}` })),
    fact("Shared log against log per partition", `${metric.designs}.`),
    fact("Hybrid against log per partition", `${metric.versus.partition}.`),
    metric.implementation ? fact("Log per partition against Kafka", `${metric.implementation}.`) : "",
    valuesTable(metric, causes),
    element("details", {}, element("summary", {}, "What the causes mean"), ...causes.map((cause) => fact(cause.title, cause.explanation))),
    metric.minimum_size ? element("p", { class: "muted" }, `Minimum size: ${metric.minimum_size}.`) : "",
  );
}

// The site.

const siteLabel = (/** @type {Site} */ site) => `${formatPartitions(site.partitions)}, round ${site.round}`;

/** @param {Site[]} sites */
function showPhases(sites) {
  const rows = sites.flatMap(({ broker, phases }) =>
    phases.map(({ name, seconds, read_mib_per_second, write_latency_ms: { count, p50, p99 }, disk }) => {
      const io = ["reads", "read_bytes", "writes", "written_bytes"].map((key) => disk && disk[key] / seconds / (key.endsWith("bytes") ? 2 ** 20 : 1));
      const values = [seconds, read_mib_per_second, count, p50, p99, ...io];
      return { label: `${nameOf(broker)}, ${name}`, cells: values.map((value) => element("td", {}, value === undefined ? "-" : formatNumber(value))) };
    }),
  );
  const columns = ["", "seconds", "consumer, MiB/s", "writes measured", "p50, ms", "p99, ms", "disk reads/s", "read, MiB/s", "disk writes/s", "written, MiB/s"];
  const notes = sites.flatMap((site) => site.notes.map((note) => element("p", { class: "muted" }, `${nameOf(site.broker)}: ${note}`)));
  byId("site-phases").replaceChildren(table(columns, rows, "stack"), ...notes);
}

function drawSite() {
  const sites = results.sites.filter((site) => siteLabel(site) === /** @type {HTMLSelectElement} */ (byId("site-run")).value);
  showPhases(sites);
  if (!Chart) return;
  const datasets = sites.map(({ broker, timeline, phases }) => ({
    label: nameOf(broker),
    data: timeline.map(({ second, p99 }) => ({ x: second + 0.5, y: p99 })),
    borderColor: colour(broker),
    backgroundColor: colour(broker),
    borderWidth: 2,
    pointRadius: timeline.map(({ second }) => (phases.some((phase) => /lagging|cold-one/.test(phase.name) && Math.floor(phase.begin_seconds) === second) ? 4 : 0)),
  }));
  const replays = sites.flatMap(({ broker, phases }) => phases.filter(({ name }) => name === "cold-all").map((replay) => ({ broker, replay })));
  const shadeReplays = (/** @type {any} */ { ctx, scales, chartArea }) =>
    replays.forEach(({ broker, replay }) => {
      const [left, right] = [0, replay.seconds].map((offset) => scales.x.getPixelForValue(replay.begin_seconds + offset));
      ctx.fillStyle = `${colour(broker)}28`;
      ctx.fillRect(left, chartArea.top, Math.max(2, right - left), chartArea.height);
    });
  const axis = (/** @type {string} */ type, /** @type {string} */ text) => ({ type, title: { display: true, text }, grid: { color: colour("line") } });
  const ticks = { callback: (/** @type {number} */ value) => (/^[125]\.0/.test(value.toExponential(1)) ? formatNumber(value) : null) };
  const scales = { x: { ...axis("linear", "seconds"), min: 0, grace: 1 }, y: { ...axis("logarithmic", "p99, ms (log scale)"), ticks } };
  const canvas = byId("site").querySelector("canvas");
  Chart.getChart(canvas)?.destroy();
  const options = { animation: false, maintainAspectRatio: false, interaction: { mode: "nearest", intersect: false }, scales };
  new Chart(canvas, { type: "line", data: { datasets }, options, plugins: [{ id: "replays", beforeDatasetsDraw: shadeReplays }] });
}

function drawCharts() {
  if (Chart) resultMetrics.forEach(drawChart);
  if (results.sites.length > 0) drawSite();
}

function removeCharts() {
  document.querySelectorAll(".chart").forEach((chart) => chart.remove());
  byId("notices").append(element("p", { class: "notice" }, "This report has no charts, because Braid was built without Chart.js."));
}

// The page.

/**
 * @param {Node} heading
 * @param {Record<string, string>} facts
 */
function factsCard(heading, facts) {
  const rows = Object.entries(facts).map(([label, value]) => ({ label, cells: [element("td", {}, value)] }));
  return element("article", { class: "card" }, heading, table([], rows));
}

function showSetup() {
  const { cpu, cores, kernel, file_system, memory_bytes } = results.machine;
  const memory = `${formatNumber(memory_bytes / 2 ** 30)} GiB`;
  const { congestion_control, loopback, foreign_cores, written_bytes } = results.conditions;
  byId("subtitle").append(
    `Measured on ${results.started_at.slice(0, 10)} with ${cores} cores, ${memory} of memory, ${file_system} and TCP ${congestion_control}.`,
  );
  byId("command").append(results.command);
  const machine = {
    CPU: cpu,
    cores: String(cores),
    memory,
    kernel,
    "file system": file_system,
    network: loopback,
    "other programs at the start": `${foreign_cores.toFixed(2)} cores`,
    written: formatBytes(written_bytes),
    "run time": `${formatNumber(results.seconds)} s`,
  };
  const warmUps = results.jvm_warm_ups.map(({ load, seconds, rates }) => [
    `warm-up with ${load}`,
    `${formatNumber(seconds)} s, from ${formatNumber(rates[0] ?? 0)} to ${formatNumber(rates[rates.length - 1] ?? 0)} per second`,
  ]);
  byId("setup-cards").append(
    ...brokers.map(({ id, name, version, settings }) =>
      factsCard(element("h3", { class: `key ${id}` }, name), { version, ...settings, ...Object.fromEntries(id === "kafka" ? warmUps : []) }),
    ),
    factsCard(element("h3", {}, "Machine"), machine),
  );
}

/**
 * @param {string} id
 * @param {string} title
 * @param {string[]} lines
 */
function showList(id, title, lines) {
  if (lines.length === 0) return;
  const list = element("ul", {}, ...lines.map((text) => element("li", {}, text)));
  byId("notices").append(element("details", { class: "notice", id }, element("summary", {}, `${title}: ${lines.length}`), list));
}

function showNotices() {
  const warnings = results.complete ? results.warnings : [...results.warnings, "This run is incomplete: it was interrupted or is still going."];
  // The first warning of a run on a simulated or modelled disk says so, and belongs above the answer.
  warnings.forEach((text, i) => byId((results.simulated_disk || results.disk_model) && i === 0 ? "simulation" : "notices").append(element("p", { class: "notice" }, text)));
  showList("marks", "Marked measurements, which get no winner", results.marks);
  const changed = results.conditions.rounds.filter((round) => round.change);
  const describe = (/** @type {Conditions["rounds"][0]} */ each) => `${formatPartitions(each.partitions)}, ${each.case}, round ${each.round}: ${each.change}`;
  showList("rounds", "Rounds in which the machine changed", changed.map(describe));
  showList("failures", "Measurements without a result", results.failures);
}

showAnswer();
showNotices();
drawDesigns();
if (results.traffic) showTraffic(results.traffic);
else byId("traffic").remove();
byId("tie-rule").append(results.tie_rule);
byId("result-cards").append(...resultMetrics.map(metricCard));
showSetup();
byId("site-run").append(...[...new Set(results.sites.map(siteLabel))].map((label) => element("option", {}, label)));
byId("site-run").addEventListener("change", drawSite);
if (results.sites.length === 0) byId("site").remove();
if (!Chart) removeCharts();
drawCharts();
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawCharts);

export {};
