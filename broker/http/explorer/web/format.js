// Numbers, times and colours.

const HUES = [218, 33, 163, 340, 265, 192, 85, 8, 300, 50];
const LIGHTNESSES = [52, 66, 41, 74, 47, 60];

/** Colours are assigned on first sight, so that the first ten topics differ. @type {Map<string, number>} */
const hues = new Map();

/**
 * The topic sets the hue and the partition the shade. Internal topics are grey.
 * @param {string} topic
 */
export function colour(topic, partition = 0) {
  const lightness = LIGHTNESSES[partition % LIGHTNESSES.length];
  if (topic.startsWith("__")) return `hsl(220 12% ${lightness}%)`;
  if (!hues.has(topic)) hues.set(topic, HUES[hues.size % HUES.length]);
  return `hsl(${hues.get(topic)} 68% ${lightness}%)`;
}

/** @param {number} value */
export function count(value) {
  return value.toLocaleString("en-US");
}

/** @param {number} bytes */
export function size(bytes) {
  if (bytes < 1024) return `${bytes} B`;
  const power = Math.floor(Math.log2(bytes) / 10);
  return `${(bytes / 1024 ** power).toFixed(1)} ${"KMGTPE"[power - 1]}iB`;
}

/**
 * UTC. Producers can send timestamps that are no date, and those stay numbers.
 * @param {number} milliseconds
 */
export function time(milliseconds) {
  const date = new Date(milliseconds);
  return milliseconds < 0 || Number.isNaN(date.getTime()) ? String(milliseconds) : date.toISOString().replace("T", " ").slice(0, -1);
}

/** @param {{base_offset: number, end_offset: number}} range */
export function offsets({ base_offset: base, end_offset: end }) {
  if (end <= base) return "none";
  return end === base + 1 ? count(base) : `${count(base)}–${count(end - 1)}`;
}
