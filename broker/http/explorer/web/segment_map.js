// Draws a row for each partition, with its newest batches inside the segment files that hold them.

import { svg } from "./components.js";
import { count, offsets, size } from "./format.js";
import { byName, fittingLabel } from "./labels.js";
import { BLOCK_GAP, BLOCK_WIDTH_MIN, LEFT, ROW_HEIGHT, WIDTH, block, fate } from "./map.js";

/** @import { MappedPartition, SegmentBatch } from "./api.js" */
/** @import { Labels } from "./labels.js" */
/** @import { Layer } from "./map.js" */

// In units of the view box.
const OFFSETS_WIDTH = 190;
const FILE_PADDING = 3;
const FILE_GAP = 6;
const HEADING_HEIGHT = 34;

/** @param {MappedPartition} row */
const nameOf = (row) => `${row.topic}-${row.partition}`;

/** The batches of each file, in order. @param {MappedPartition} row */
const filesOf = ({ batches }) => [...new Set(batches.map((batch) => batch.file))].map((file) => batches.filter((batch) => batch.file === file));

/** The width per byte at which the row fills the map. @param {MappedPartition} row */
function fittingScale(row) {
  const fixed = row.batches.length * BLOCK_WIDTH_MIN + filesOf(row).length * (2 * FILE_PADDING + FILE_GAP);
  return (WIDTH - LEFT - OFFSETS_WIDTH - fixed) / row.batches.reduce((sum, batch) => sum + batch.size_bytes, 0);
}

/**
 * @param {MappedPartition} row
 * @param {SegmentBatch[]} batches Those of one file.
 * @param {{x: number, y: number, scale: number}} place
 */
function drawFile(row, batches, { x, y, scale }) {
  let end = x + FILE_PADDING;
  const blocks = batches.map((batch) => {
    const item = { ...batch, topic: row.topic, partition: row.partition };
    const width = BLOCK_WIDTH_MIN + batch.size_bytes * scale;
    const description = `${nameOf(row)}, offsets ${offsets(batch)}${fate(item)}\n${size(batch.size_bytes)} at byte ${count(batch.file_position)} of ${batch.file}`;
    end += width;
    return block(item, description, { x: end - width, y: y + FILE_PADDING, width: width - BLOCK_GAP, height: ROW_HEIGHT - 4 - 2 * FILE_PADDING });
  });
  const width = end - BLOCK_GAP + FILE_PADDING - x;
  const frame = svg("rect", { class: "file", "data-owner": nameOf(row), x, y, width, height: ROW_HEIGHT - 4, rx: 4 }, svg("title", {}, batches[0].file));
  return { nodes: [frame, ...blocks], width };
}

/**
 * @param {MappedPartition} row
 * @param {number} y
 * @param {number} scale
 * @param {Labels} labels
 */
function drawRow(row, y, scale, labels) {
  const { batches, error } = row;
  const name = nameOf(row);
  const nodes = [svg("text", { class: "name", "data-owner": name, x: 0, y: y + 15 }, svg("title", {}, name), fittingLabel(labels, row, LEFT))];
  let x = LEFT;
  for (const file of filesOf(row)) {
    const drawn = drawFile(row, file, { x, y, scale });
    nodes.push(...drawn.nodes);
    x += drawn.width + FILE_GAP;
  }
  const range = batches.length > 0 && `offsets ${offsets({ base_offset: batches[0].base_offset, end_offset: batches[batches.length - 1].end_offset })}`;
  nodes.push(svg("text", { "data-owner": name, x, y: y + 15 }, error ? `not fully read: ${error}` : range));
  return nodes;
}

/**
 * All rows have one scale, so a longer row has more bytes.
 * @param {MappedPartition[]} partitions
 * @param {Labels} labels
 * @returns {Layer}
 */
export function segmentLayer(partitions, labels) {
  const rows = [...partitions].sort((a, b) => byName(nameOf(a), nameOf(b)));
  const scale = Math.min(...rows.map(fittingScale));
  return { nodes: rows.flatMap((row, index) => drawRow(row, index * ROW_HEIGHT, scale, labels)), height: rows.length * ROW_HEIGHT };
}

/**
 * The line that separates the segments from a CommitLog above them.
 * @param {string} text
 * @returns {Layer}
 */
export function segmentHeading(text) {
  const y = HEADING_HEIGHT - 9;
  return { nodes: [svg("text", { class: "heading", x: 0, y }, "Segments"), svg("text", { x: LEFT, y }, text)], height: HEADING_HEIGHT };
}
