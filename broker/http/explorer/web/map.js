// What the maps of the CommitLog and of the segments share: the frame, the blocks and the highlighting of a partition.

import { address, isReadable, svg } from "./components.js";
import { colour } from "./format.js";

/** @typedef {{topic: string | null, partition: number, end_offset: number, live: boolean, relocated: boolean}} Drawn A log entry, or a batch of a segment. */
/** @typedef {{nodes: SVGElement[], height: number}} Layer A part of a map, drawn from y = 0. */

// In units of the view box.
export const WIDTH = 1200;
export const LEFT = 128;
export const ROW_HEIGHT = 26;
export const BLOCK_WIDTH_MIN = 5;
export const BLOCK_GAP = 1.5;

/** @param {Drawn} item */
export const isRetained = (item) => item.live || item.relocated;

/** @param {Drawn} item */
export const owner = (item) => (isRetained(item) ? `${item.topic}-${item.partition}` : "");

/** @param {Drawn} item */
export const fill = (item) => (isRetained(item) && item.topic ? colour(item.topic, item.partition) : "var(--line)");

/** A remark for the description of a batch that is no longer read from its place. @param {Drawn} item */
export function fate(item) {
  if (item.live) return "";
  return item.relocated ? " (relocated to a segment)" : " (deleted)";
}

/**
 * A rectangle that links to the batch's last record, which is the last to be deleted.
 * @param {Drawn} item
 * @param {string} description
 * @param {{x: number, y: number, width: number, height: number}} box
 */
export function block(item, description, box, label = "") {
  const { topic, partition } = item;
  const node = svg("a", { "data-owner": owner(item) },
    svg("title", {}, description), svg("rect", { ...box, rx: 2, fill: fill(item), stroke: item.relocated ? fill(item) : "none" }),
    label && svg("text", { class: "label", x: box.x + box.width / 2, y: box.y + box.height / 2 + 4 }, label));
  node.classList.toggle("relocated", item.relocated);
  if (isRetained(item) && topic && isReadable(topic)) node.setAttribute("href", address("trace", { topic, partition, offset: item.end_offset - 1 }));
  return node;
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
 * Stacks the layers from the top.
 * @param {string} label
 * @param {Layer[]} layers
 */
export function storageMap(label, layers) {
  const map = svg("svg", { class: "map", role: "group", "aria-label": label });
  let top = 0;
  for (const { nodes, height } of layers) {
    map.append(svg("g", { transform: `translate(0 ${top})` }, ...nodes));
    top += height;
  }
  map.setAttribute("viewBox", `0 -1 ${WIDTH + 1} ${top + 2}`);
  map.addEventListener("pointerover", (event) => highlight(map, event.target));
  map.addEventListener("pointerleave", () => highlight(map, null));
  return map;
}
