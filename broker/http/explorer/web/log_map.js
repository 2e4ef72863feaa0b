// Draws CommitLog entries as rows, and below them the ConsumeQueues that point into the last row.

import { svg } from "./components.js";
import { count, offsets, size } from "./format.js";
import { byName, fittingLabel } from "./labels.js";
import { BLOCK_GAP, BLOCK_WIDTH_MIN, LEFT, ROW_HEIGHT, WIDTH, block, fate, fill, isRetained, owner } from "./map.js";

/** @import { Entry, MappedPartition } from "./api.js" */
/** @import { Labels } from "./labels.js" */
/** @import { Layer } from "./map.js" */
/** @typedef {{entry: Entry, x: number, width: number}} Block */

export const ROW_ENTRIES = 48;
const QUEUES_MAX = 8;

// In units of the view box.
const POINTER_HEIGHT = 96;
const QUEUE_HEIGHT = 68;
const FOLD_WIDTH = 4;
const LAYER_GAP = 10;

/** @param {Entry} entry */
function describe(entry) {
  const place = `${size(entry.size_bytes)} at position ${count(entry.position)}`;
  if (entry.type !== "batch") return `Control entry: ${entry.type}\n${place}`;
  if (!entry.topic) return `Batch of a deleted topic\n${place}`;
  return `${entry.topic}-${entry.partition}, offsets ${offsets(entry)}${fate(entry)}\n${place}`;
}

/**
 * @param {Entry} entry
 * @param {{x: number, y: number, width: number, height: number}} box
 */
function rectangle(entry, box, label = "") {
  const node = block(entry, describe(entry), box, label);
  node.setAttribute("data-position", String(entry.position));
  return node;
}

/**
 * Spreads entries over one row by size. Control entries get the minimum, because a filler can span most of a file.
 * @param {Entry[]} entries
 * @param {Map<Entry, number>} folds
 * @returns {Block[]}
 */
function layOut(entries, folds) {
  const weights = entries.map((entry) => (entry.type === "batch" ? entry.size_bytes : 1));
  const fixed = entries.length * BLOCK_WIDTH_MIN + entries.filter((entry) => folds.has(entry)).length * FOLD_WIDTH;
  const scale = (WIDTH - LEFT - fixed) / weights.reduce((sum, weight) => sum + weight);
  let end = LEFT;
  return entries.map((entry, index) => {
    const x = end + (folds.has(entry) ? FOLD_WIDTH : 0);
    end = x + BLOCK_WIDTH_MIN + weights[index] * scale;
    return { entry, x, width: end - x - BLOCK_GAP };
  });
}

/**
 * The box of a ConsumeQueue, without its units.
 * @param {{topic: string | null, partition: number}} partition
 * @param {string} caption
 * @param {{x: number, y: number, width: number}} box
 * @param {Labels} labels
 */
function queueFrame(partition, caption, { x, y, width }, labels) {
  const name = `${partition.topic}-${partition.partition}`;
  return svg("g", { "data-owner": name }, svg("title", {}, name),
    svg("rect", { class: "queue", x, y, width, height: QUEUE_HEIGHT, rx: 6 }),
    svg("text", { class: "name", x: x + 8, y: y + 42 }, fittingLabel(labels, partition, width - 8)),
    svg("text", { x: x + 8, y: y + 58 }, caption));
}

/**
 * Spreads queues over the map's width, beside their heading.
 * @template T
 * @param {T[]} queues
 * @param {{y: number, caption: string}} heading
 * @param {(queue: T, box: {x: number, y: number, width: number}) => SVGElement[]} draw
 */
function queueRow(queues, { y, caption }, draw) {
  const step = (WIDTH - LEFT + 7) / queues.length;
  return [
    svg("text", { class: "name", x: 0, y: y + 30 }, "ConsumeQueues"),
    svg("text", { x: 0, y: y + 46 }, caption),
    ...queues.flatMap((queue, index) => draw(queue, { x: LEFT + index * step, y, width: step - 8 })),
  ];
}

/**
 * @param {Block[]} blocks The entries of one partition.
 * @param {{x: number, y: number, width: number}} box
 * @param {Labels} labels
 */
function drawQueue(blocks, { x, y, width }, labels) {
  const first = blocks[0].entry;
  const name = owner(first);
  const step = Math.min(16, (width - 16) / blocks.length);
  const units = blocks.flatMap((target, index) => {
    const left = x + 8 + index * step;
    const [from, to, middle] = [left + step * 0.42, target.x + target.width / 2, y - POINTER_HEIGHT / 2];
    return [
      svg("path", { d: `M${from} ${y + 8}C${from} ${middle} ${to} ${middle} ${to} ${y - POINTER_HEIGHT - 4}`, stroke: fill(first), "data-owner": name }),
      rectangle(target.entry, { x: left, y: y + 8, width: step * 0.84, height: 16 }),
    ];
  });
  return [queueFrame(first, `offset ${count(first.base_offset)}`, { x, y, width }, labels), ...units];
}

/**
 * Draws the most recently written queues of a row's live entries.
 * @param {Block[]} row
 * @param {number} y
 * @param {Labels} labels
 */
function drawQueues(row, y, labels) {
  const names = [...new Set(row.map(({ entry }) => owner(entry)).reverse())];
  const shown = names.slice(0, QUEUES_MAX).sort(byName);
  return queueRow(shown, { y, caption: `${shown.length} of ${names.length} in this row` },
    (name, box) => drawQueue(row.filter(({ entry }) => owner(entry) === name), box, labels));
}

/**
 * Draws the queues of partitions that have segments, for a map on which no entry has a pointer.
 * @param {MappedPartition[]} partitions
 * @param {number} y
 * @param {Labels} labels
 */
function drawRelocatedQueues(partitions, y, labels) {
  const shown = partitions.slice(0, QUEUES_MAX).sort((a, b) => byName(`${a.topic}-${a.partition}`, `${b.topic}-${b.partition}`));
  return queueRow(shown, { y, caption: "of the rows below" }, (partition, box) => {
    const queue = partition.queue ?? { base_offset: 0, end_offset: 0 };
    const units = Math.max(0, queue.end_offset - queue.base_offset);
    return [
      queueFrame(partition, `next offset ${count(queue.end_offset)}`, box, labels),
      svg("text", { x: box.x + 8, y: y + 20 }, units > 0 ? `${count(units)} in the log` : "empty: relocated"),
    ];
  });
}

/**
 * The entries that follow a part of the log which is not shown, each with the position at which that part begins.
 * @param {Entry[]} entries
 */
function foldsOf(entries) {
  const ends = entries.map((entry) => entry.position + entry.size_bytes);
  return new Map(entries.flatMap((entry, index) => (index > 0 && ends[index - 1] < entry.position ? [/** @type {const} */ ([entry, ends[index - 1]])] : [])));
}

/**
 * @param {Block[]} row
 * @param {number} y
 * @param {Map<Entry, number>} folds
 * @param {Labels} labels
 */
function drawEntries(row, y, folds, labels) {
  const height = ROW_HEIGHT - 4;
  return row.flatMap(({ entry, x, width }) => {
    const node = rectangle(entry, { x, y, width, height }, isRetained(entry) ? fittingLabel(labels, entry, width) : "");
    const begin = folds.get(entry);
    if (begin === undefined) return [node];
    const title = svg("title", {}, `Folded: other entries from position ${count(begin)} to ${count(entry.position)}`);
    return [svg("rect", { class: "fold", x: x - FOLD_WIDTH, y: y + 4, width: FOLD_WIDTH - BLOCK_GAP, height: height - 8 }, title), node];
  });
}

/**
 * Adds the queues of `relocated` below a layer without queues.
 * @param {Layer} log
 * @param {MappedPartition[]} relocated
 * @param {Labels} labels
 * @returns {Layer}
 */
function aboveRelocatedQueues(log, relocated, labels) {
  if (relocated.length === 0) return log;
  const top = log.height + LAYER_GAP;
  return { nodes: [...log.nodes, ...drawRelocatedQueues(relocated, top, labels)], height: top + QUEUE_HEIGHT };
}

/**
 * A log that holds none of the chosen batches, as one folded block.
 * @param {MappedPartition[]} relocated
 * @param {Labels} labels
 * @param {string} href The map of all entries.
 * @returns {Layer}
 */
export function foldedLogLayer(relocated, labels, href) {
  const nodes = [
    svg("text", { class: "name", x: 0, y: 15 }, "CommitLog"),
    svg("a", { class: "folded", href },
      svg("rect", { x: LEFT, y: 0, width: WIDTH - LEFT - BLOCK_GAP, height: ROW_HEIGHT - 4, rx: 2, fill: "var(--line)" }),
      svg("text", { class: "name", x: LEFT + 8, y: 15 }, "Only other entries are left here. Select to show them.")),
  ];
  return aboveRelocatedQueues({ nodes, height: ROW_HEIGHT }, relocated, labels);
}

/**
 * @param {Entry[]} entries At least one, in log order.
 * @param {Labels} labels
 * @param {boolean} isFiltered Whether other entries may lie between them.
 * @param {MappedPartition[]} relocated Their queues are drawn if the last row has no live entry.
 * @returns {Layer}
 */
export function logLayer(entries, labels, isFiltered, relocated) {
  const folds = foldsOf(isFiltered ? entries : []);
  const rowCount = Math.ceil(entries.length / ROW_ENTRIES);
  const perRow = Math.ceil(entries.length / rowCount);
  const rows = Array.from({ length: rowCount }, (_, index) => layOut(entries.slice(index * perRow, (index + 1) * perRow), folds));
  const nodes = rows.flatMap((row, index) => [
    svg("text", { x: 0, y: index * ROW_HEIGHT + 15 }, count(row[0].entry.position)),
    ...drawEntries(row, index * ROW_HEIGHT, folds, labels),
  ]);
  const queued = rows[rowCount - 1].filter(({ entry }) => entry.live);
  if (queued.length === 0) return aboveRelocatedQueues({ nodes, height: rowCount * ROW_HEIGHT }, relocated, labels);
  const queuesTop = rowCount * ROW_HEIGHT + POINTER_HEIGHT;
  return { nodes: [...nodes, ...drawQueues(queued, queuesTop, labels)], height: queuesTop + QUEUE_HEIGHT };
}
