// A key or value in full: as text, indented if it is JSON, and as a hex dump.

import { badge, bytes, html } from "./components.js";
import { size } from "./format.js";

/** @import { Bytes } from "./api.js" */

/** Deeper levels are not indented further, which keeps the output proportional to the input. */
const INDENT_LEVELS_MAX = 16;
/** The last string of a truncated value may lack its closing quote. */
const JSON_TOKEN = /"(?:[^"\\]|\\.?)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

/** @param {string} text */
function isJson(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/**
 * Whether the tokens up to the last comma or opening bracket are JSON once their brackets are closed.
 * @param {string[]} tokens
 */
function isJsonPrefix(tokens) {
  let end = tokens.length;
  while (end > 0 && !["{", "[", ","].includes(tokens[end - 1])) end--;
  const whole = tokens.slice(0, tokens[end - 1] === "," ? end - 1 : end);
  const closers = [];
  for (const token of whole) {
    if (token === "{" || token === "[") closers.push(token === "{" ? "}" : "]");
    else if (token === "}" || token === "]") closers.pop();
  }
  const restIsWhole = tokens.slice(end, -1).every((token) => ":}]".includes(token) || isJson(token));
  return closers.length > 0 && restIsWhole && isJson([...whole, ...closers.reverse()].join(" "));
}

/**
 * Changes only white space. Parsing and printing would round large integers, reorder keys and drop duplicates.
 * @param {NonNullable<Bytes>} value
 * @returns {string} The text itself if it is neither JSON nor the truncated start of JSON.
 */
function indentJson({ data: text, truncated }) {
  const tokens = text.match(JSON_TOKEN) ?? [];
  if (!(truncated ? isJsonPrefix(tokens) : isJson(text))) return text;
  let depth = 0;
  /** @param {number} level */
  const newline = (level) => `\n${"  ".repeat(Math.max(0, Math.min(level, INDENT_LEVELS_MAX)))}`;
  return tokens.map((token) => {
    if (token === "{" || token === "[") return token + newline(++depth);
    if (token === "}" || token === "]") return newline(--depth) + token;
    if (token === ",") return token + newline(depth);
    return token === ":" ? ": " : token;
  }).join("");
}

/** @param {NonNullable<Bytes>} value */
function decode({ encoding, data }) {
  return encoding === "utf8" ? [...new TextEncoder().encode(data)] : (data.match(/../g) ?? []).map((digits) => parseInt(digits, 16));
}

/** @param {number[]} data */
function hexDump(data) {
  const width = matchMedia("(max-width: 700px)").matches ? 8 : 16;
  return Array.from({ length: Math.ceil(data.length / width) }, (_, line) => {
    const row = data.slice(line * width, (line + 1) * width);
    const digits = row.map((byte) => byte.toString(16).padStart(2, "0")).join(" ");
    const text = row.map((byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : ".")).join("");
    return `${(line * width).toString(16).padStart(4, "0")}  ${digits.padEnd(3 * width)} ${text.padEnd(width)}`;
  }).join("\n");
}

/**
 * The serializers of a schema registry write a zero byte and a positive 32-bit schema id before the data. A zero byte is never sent as text.
 * @param {Bytes} value
 */
export function schemaBadge(value) {
  const prefix = value?.encoding === "hex" && /^00([0-7][0-9a-f]{7})/.exec(value.data);
  const id = prefix ? parseInt(prefix[1], 16) : 0;
  return id > 0 && badge(`schema ${id}`);
}

/** @param {Bytes} value */
export function payload(value) {
  if (!value?.size_bytes) return bytes(value);
  const data = decode(value);
  const schema = schemaBadge(value);
  return html("div", { class: "payload" },
    schema && html("p", {}, schema),
    value.truncated && html("p", { class: "muted" }, `The first ${size(data.length)} of ${size(value.size_bytes)}.`),
    value.encoding === "utf8" && html("pre", { class: "text" }, indentJson(value)),
    html("pre", { class: "hex" }, hexDump(data)));
}
