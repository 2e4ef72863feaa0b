// Draws consecutive CommitLog entries as rows, and below them the ConsumeQueues that point into the last row.

import { address, isReadable, svg } from "./components.js";
import { colour, count, offsets, size } from "./format.js";

/** @import { Entry } from "./api.js" */
/** @typedef {{entry: Entry, x: number, width: number}} Block */

const ROW_ENTRIES = 48;
export const MAP_ENTRIES = 5 * ROW_ENTRIES;
const QUEUES_MAX = 8;
const NAME_LENGTH_MAX = 17;

// In units of the view box.
const WIDTH = 1200;
const LEFT = 112;
const ROW_HEIGHT = 26;
const BLOCK_WIDTH_MIN = 5;
const POINTER_HEIGHT = 96;
const QUEUE_HEIGHT = 68;

/** @param {Entry} entry */
export const isRetained = (entry) => entry.live || entry.relocated;

/** @param {Entry} entry */
const owner = (entry) => (isRetained(entry) ? `${entry.topic}-${entry.partition}` : "");

/** @param {Entry} entry */
const fill = (entry) => (isRetained(entry) && entry.topic ? colour(entry.topic, entry.partition) : "var(--line)");

/** @param {Entry} entry */
function describe(entry) {
  const place = `${size(entry.size_bytes)} at position ${count(entry.position)}`;
  if (entry.type !== "batch") return `Control entry: ${entry.type}\n${place}`;
  if (!entry.topic) return `Batch of a deleted topic\n${place}`;
  const fate = entry.relocated ? " (moved to a segment)" : " (deleted)";
  return `${entry.topic}-${entry.partition}, offsets ${offsets(entry)}${entry.live ? "" : fate}\n${place}`;
}

/**
 * A rectangle that links to the entry's last record, which is the last to be deleted.
 * @param {Entry} entry
 * @param {{x: number, y: number, width: number, height: number}} box
 */
function rectangle(entry, box) {
  const { topic, partition } = entry;
  const node = svg("a", { "data-owner": owner(entry), "data-position": entry.position },
    svg("title", {}, describe(entry)), svg("rect", { ...box, rx: 2, fill: fill(entry), stroke: entry.relocated ? fill(entry) : "none" }));
  node.classList.toggle("relocated", entry.relocated);
  if (isRetained(entry) && topic && isReadable(topic)) node.setAttribute("href", address("trace", { topic, partition, offset: entry.end_offset - 1 }));
  return node;
}

/**
 * Spreads entries over one row by size. Control entries get the minimum, because a filler can span most of a file.
 * @param {Entry[]} entries
 * @returns {Block[]}
 */
function layOut(entries) {
  const weights = entries.map((entry) => (entry.type === "batch" ? entry.size_bytes : 1));
  const scale = (WIDTH - LEFT - entries.length * BLOCK_WIDTH_MIN) / weights.reduce((sum, weight) => sum + weight);
  let end = LEFT;
  return entries.map((entry, index) => {
    const x = end;
    end += BLOCK_WIDTH_MIN + weights[index] * scale;
    return { entry, x, width: end - x - 1.5 };
  });
}

/**
 * @param {Block[]} blocks The entries of one partition.
 * @param {{x: number, y: number, width: number}} box
 */
function drawQueue(blocks, { x, y, width }) {
  const first = blocks[0].entry;
  const name = owner(first);
  const step = Math.min(16, (width - 16) / blocks.length);
  const units = blocks.flatMap((block, index) => {
    const left = x + 8 + index * step;
    const [from, to, middle] = [left + step * 0.42, block.x + block.width / 2, y - POINTER_HEIGHT / 2];
    return [
      svg("path", { d: `M${from} ${y + 8}C${from} ${middle} ${to} ${middle} ${to} ${y - POINTER_HEIGHT - 4}`, stroke: fill(first), "data-owner": name }),
      rectangle(block.entry, { x: left, y: y + 8, width: step * 0.84, height: 16 }),
    ];
  });
  const label = name.length > NAME_LENGTH_MAX ? `${name.slice(0, NAME_LENGTH_MAX - 7)}…${name.slice(-6)}` : name;
  const box = svg("g", { "data-owner": name }, svg("title", {}, name),
    svg("rect", { class: "queue", x, y, width, height: QUEUE_HEIGHT, rx: 6 }),
    svg("text", { class: "name", x: x + 8, y: y + 42 }, label),
    svg("text", { x: x + 8, y: y + 58 }, `offset ${count(first.base_offset)}`));
  return [box, ...units];
}

/**
 * Draws the most recently written queues of a row's live entries.
 * @param {Block[]} row
 * @param {number} y
 */
function drawQueues(row, y) {
  const names = [...new Set(row.map((block) => owner(block.entry)).reverse())];
  const shown = names.slice(0, QUEUES_MAX).sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
  const step = (WIDTH - LEFT + 7) / shown.length;
  return [
    svg("text", { class: "name", x: 0, y: y + 30 }, "ConsumeQueues"),
    svg("text", { x: 0, y: y + 46 }, `${shown.length} of ${names.length} in this row`),
    ...shown.flatMap((name, index) => drawQueue(row.filter((block) => owner(block.entry) === name), { x: LEFT + index * step, y, width: step - 8 })),
  ];
}

/**
 * Dims everything that belongs to another partition than `target` does.
 * @param {SVGElement} map
 * @param {EventTarget | null} target
 */
function highlight(map, target) {
  const name = target instanceof Element && target.closest("[data-owner]")?.getAttribute("data-owner");
  for (const node of map.querySelectorAll("[data-owner]")) node.classList.toggle("dimmed", Boolean(name) && node.getAttribute("data-owner") !== name);
}

/**
 * @param {Entry[]} entries At least one, in log order.
 * @param {number} selected The position of an entry to outline.
 */
export function logMap(entries, selected) {
  const rowCount = Math.ceil(entries.length / ROW_ENTRIES);
  const perRow = Math.ceil(entries.length / rowCount);
  const rows = Array.from({ length: rowCount }, (_, index) => layOut(entries.slice(index * perRow, (index + 1) * perRow)));
  const queuesTop = rowCount * ROW_HEIGHT + POINTER_HEIGHT;
  const map = svg("svg", { class: "map", viewBox: `0 -1 ${WIDTH} ${queuesTop + QUEUE_HEIGHT + 2}`, role: "group", "aria-label": "CommitLog map" });
  rows.forEach((row, index) => {
    const y = index * ROW_HEIGHT;
    map.append(svg("text", { x: 0, y: y + 15 }, count(row[0].entry.position)));
    map.append(...row.map(({ entry, x, width }) => rectangle(entry, { x, y, width, height: ROW_HEIGHT - 4 })));
  });
  map.append(...drawQueues(rows[rowCount - 1].filter((block) => block.entry.live), queuesTop));
  for (const node of map.querySelectorAll(`[data-position="${selected}"]`)) node.classList.add("selected");
  map.addEventListener("pointerover", (event) => highlight(map, event.target));
  map.addEventListener("pointerleave", () => highlight(map, null));
  return map;
}
