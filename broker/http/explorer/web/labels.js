// Labels that tell the topics of one map apart, however alike their names and colours are.

import { colour } from "./format.js";

/** @typedef {{number: string, short: string}} Label `number` is empty unless names and colours leave two topics alike. */
/** @typedef {Map<string, Label>} Labels By topic, in the order of the names. */

const SHORT_LENGTH_MAX = 13;

/** The mean width of a character with a margin, in units of the view box. */
const CHARACTER_WIDTH = 7;

/** @type {(a: string, b: string) => number} */
export const byName = (a, b) => a.localeCompare(b, "en", { numeric: true });

/** Cuts all words to the same number of letters, and keeps the digits at their ends. @param {string[]} words */
function abbreviate(words) {
  let text = "";
  for (let length = SHORT_LENGTH_MAX - 1; length > 0; length--) {
    text = words.map((word) => word.replace(/^(.*?)(\d*)[._-]?$/, (_, head, digits) => head.slice(0, length) + digits)).join(".");
    if (text.length < SHORT_LENGTH_MAX) break;
  }
  return `…${text.slice(-(SHORT_LENGTH_MAX - 1))}`;
}

/**
 * Keeps the words in which a name first differs from each other name, and as many of its last words as fit.
 * @param {string[]} words Each with the separator that follows it.
 * @param {string[][]} names The words of all names.
 */
function shorten(words, names) {
  const bare = (/** @type {string | undefined} */ word) => word?.replace(/[._-]$/, "");
  const firstDifferences = names.map((other) => words.findIndex((word, index) => word !== other[index] && bare(word) !== bare(other[index])));
  const kept = new Set(firstDifferences.filter((index) => index >= 0));
  const join = () => words.map((word, index) => (kept.has(index) ? word : "…")).join("").replace(/[._-]?…+/g, "…");
  if (kept.size === 0) kept.add(words.length - 1);
  const distinct = words.filter((_, index) => kept.has(index));
  let text = join();
  for (let index = words.length - 1; index >= 0; index--) {
    kept.add(index);
    if (join().length > SHORT_LENGTH_MAX) break;
    text = join();
  }
  return text.length > SHORT_LENGTH_MAX ? abbreviate(distinct) : text;
}

/**
 * @param {string[]} topics
 * @returns {Labels}
 */
export function labelsOf(topics) {
  const names = [...new Set(topics)].sort(byName);
  const words = names.map((name) => name.split(/(?<=[._-])|(?<=[a-z])(?=[A-Z])/));
  const shorts = names.map((name, index) => (name.length > SHORT_LENGTH_MAX ? shorten(words[index], words) : name));
  const needsNumbers = new Set(shorts).size < names.length || new Set(names.map((name) => colour(name))).size < names.length;
  return new Map(names.map((name, index) => {
    const number = needsNumbers ? String(index + 1) : "";
    const short = shorts[index];
    return [name, { number, short: shorts.indexOf(short) === shorts.lastIndexOf(short) ? short : `#${number} ${short}`.slice(0, SHORT_LENGTH_MAX) }];
  }));
}

/**
 * The longest label of a partition that fits. Empty if none does.
 * @param {Labels} labels
 * @param {{topic: string | null, partition: number}} owner
 * @param {number} width
 */
export function fittingLabel(labels, { topic, partition }, width) {
  const label = labels.get(topic ?? "");
  if (!label) return "";
  return [`${topic}-${partition}`, `${label.short}-${partition}`, label.short, label.number].find((text) => text.length * CHARACTER_WIDTH <= width) ?? "";
}
