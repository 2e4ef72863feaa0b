// Draws the chart of `braid compare --scaling`, and says which limits stopped a broker.

/**
 * @typedef {{broker: string, partitions: number, limit: string, text: string}} Limit
 * @typedef {{partitions: number[], limits: Limit[], one_topic: {partitions: number, limit: number, text: string}[], knows_disk_limits: boolean}} Scaling
 * @typedef {{id: string, rows: {partitions: number, cells: Record<string, {median?: number}>}[]}} Metric
 */

const Chart = Reflect.get(window, "Chart");
/** @type {{scaling: Scaling | null, metrics: Metric[], brokers: {id: string, name: string}[]}} */
const results = JSON.parse(document.getElementById("data")?.textContent ?? "");
const section = /** @type {HTMLElement} */ (document.getElementById("scaling"));

const colour = (/** @type {string} */ name) => getComputedStyle(section).getPropertyValue(`--${name}`).trim();
const formatNumber = (/** @type {number} */ value) => value.toLocaleString("en-US", { maximumSignificantDigits: 6 });

/**
 * One line for each broker that has a result.
 * @param {string} metricId
 */
function brokerLines(metricId) {
  const rows = results.metrics.find(({ id }) => id === metricId)?.rows ?? [];
  const lines = ["shared-log", "partition", "commitlog", "kafka"].map((id, i) => ({
    label: results.brokers.find((broker) => broker.id === id)?.name,
    data: rows.map(({ partitions, cells }) => ({ x: partitions, y: cells[id]?.median })).filter(({ y }) => y !== undefined),
    borderColor: colour(id),
    backgroundColor: colour(id),
    borderWidth: 2,
    pointStyle: ["circle", "rect", "triangle", "rectRot"][i],
    pointRadius: 4,
  }));
  return lines.filter(({ data }) => data.length > 0);
}

/** @param {Scaling} scaling */
function limitLine({ one_topic, knows_disk_limits }) {
  return {
    label: `calculated limit of a shared log${knows_disk_limits ? "" : " on a cloud volume"}`,
    data: one_topic.map(({ partitions, limit }) => ({ x: partitions, y: limit })),
    borderColor: colour("text"),
    borderWidth: 1.5,
    borderDash: [5, 4],
    pointStyle: "line",
  };
}

/**
 * @param {HTMLCanvasElement} canvas
 * @param {Scaling} scaling
 */
function drawPanel(canvas, scaling) {
  const metricId = canvas.dataset.metric ?? "";
  const hasLimit = metricId === "cold_topic_rate" && scaling.one_topic.length > 0;
  const grid = { color: colour("line") };
  const x = {
    type: "logarithmic",
    min: Math.min(...scaling.partitions) / 1.5,
    max: Math.max(...scaling.partitions) * 1.5,
    afterBuildTicks: (/** @type {{ticks: {value: number}[]}} */ axis) => (axis.ticks = scaling.partitions.map((value) => ({ value }))),
    ticks: { callback: formatNumber, autoSkip: false, maxRotation: 0 },
    title: { display: true, text: "partitions" },
    grid,
  };
  const roundValues = (/** @type {number} */ value) => (/^[125]\.0/.test(value.toExponential(1)) ? formatNumber(value) : null);
  const y = metricId === "replay_rate" ? { beginAtZero: true, grid } : { type: "logarithmic", ticks: { callback: roundValues }, grid };
  const plugins = {
    title: { display: true, text: canvas.getAttribute("aria-label") },
    legend: { position: "bottom", labels: { usePointStyle: true, boxHeight: 7 } },
  };
  Chart.getChart(canvas)?.destroy();
  new Chart(canvas, {
    type: "line",
    data: { datasets: [...brokerLines(metricId), ...(hasLimit ? [limitLine(scaling)] : [])] },
    options: { animation: false, maintainAspectRatio: false, scales: { x, y }, plugins },
  });
}

/** @param {Scaling} scaling */
function showScaling(scaling) {
  for (const { text } of [...scaling.limits, ...scaling.one_topic.slice(-1)]) section.appendChild(document.createElement("p")).append(text);
  if (!Chart) return;
  const drawPanels = () => section.querySelectorAll("canvas").forEach((canvas) => drawPanel(canvas, scaling));
  drawPanels();
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawPanels);
}

if (results.scaling) showScaling(results.scaling);
else section.remove();

export {};
