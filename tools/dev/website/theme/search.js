// Searches the manual in the browser. Each word of the query must begin a word of the entry, so a part of a configuration key finds the key.
"use strict";

/** @typedef {{url: string, page: string, title: string, text: string}} Entry */

const RESULTS_MAX = 30;
const WORDS_MAX = 10;
const EXCERPT_CHARACTERS = 220;
const SITE = /** @type {HTMLScriptElement} */ (document.currentScript).src;
const field = /** @type {HTMLInputElement} */ (document.querySelector("[type=search]"));
const menu = /** @type {HTMLInputElement} */ (document.querySelector(".menu input"));
const results = /** @type {HTMLElement} */ (document.querySelector(".results"));
const [summary, list] = results.children;
/** @type {Promise<Entry[]> | undefined} */
let index;

/** @returns {Promise<Entry[]>} */
function loadIndex() {
  return index ??= new Promise((resolve, reject) => {
    const script = document.createElement("script");
    script.src = new URL("search_index.js", SITE).href;
    script.onload = () => resolve(Reflect.get(globalThis, "searchIndex"));
    script.onerror = () => reject(new Error(`Cannot load ${script.src}`));
    document.head.append(script);
  });
}

/** A regular expression for the word, without a plural's or a verb's ending. @param {string} word */
function patternOf(word) {
  const stem = word.replace(/^([a-z]{4,}?)(ing|ed|es|s|e)$/, "$1");
  return (/^\w/.test(stem) ? "(?<![a-z0-9])" : "") + stem.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}

/** 0 if a word is missing. Titles count most, and the internals least. @param {Entry} entry @param {RegExp[]} words @param {string} query */
function scoreOf(entry, words, query) {
  const title = entry.title.toLowerCase();
  const [path, anchor = ""] = entry.url.split("#");
  let score = (title === query ? 20 : 0) + (words.length > 1 && `${title} ${entry.text.toLowerCase()}`.includes(query) ? 8 : 0);
  for (const word of words) {
    const [inTitle, inPage, inText] = [title, `${entry.page} ${path.replace(/^.*\/|\.html$/g, "")}`, entry.text].map(text => text.match(word)?.length ?? 0);
    if (!inTitle && !inPage && !inText) return 0;
    score += (inTitle || (inPage && !anchor) ? 6 : 0) + (inPage ? 3 : 0) + Math.log2(1 + inText);
  }
  const isMinor = /^docs\/(internals\/|reference\/configuration_ignored)/.test(path) || (anchor.startsWith("row:") && title !== query);
  return isMinor ? score / 2 : score;
}

/** @param {string} tag @param {(Node | string)[]} children */
function element(tag, ...children) {
  const node = document.createElement(tag);
  node.append(...children);
  return node;
}

/** @param {Entry} entry @param {RegExp} anyWord has one group */
function resultOf(entry, anyWord) {
  const begin = entry.text.lastIndexOf(" ", entry.text.search(anyWord) - EXCERPT_CHARACTERS / 4) + 1;
  const excerpt = (begin ? "… " : "") + entry.text.slice(begin, begin + EXCERPT_CHARACTERS) + (begin + EXCERPT_CHARACTERS < entry.text.length ? "…" : "");
  const link = element("a", entry.title);
  link.setAttribute("href", new URL(entry.url, SITE).href);
  const place = [...entry.url.split("#")[0].split("/").slice(1, -1), entry.page].join(" › ");
  const marked = excerpt.replace(/ · $/, "").split(anyWord).map((text, position) => position % 2 ? element("mark", text) : text);
  return element("li", link, element("small", place), element("p", ...marked));
}

/** @param {Entry[]} entries */
function showResults(entries) {
  const query = field.value.trim().toLowerCase();
  const patterns = query.split(/\s+/).slice(0, WORDS_MAX).map(patternOf);
  const words = patterns.map(pattern => new RegExp(pattern, "gi"));
  const found = (query ? entries : []).map(entry => ({ entry, score: scoreOf(entry, words, query) })).filter(each => each.score > 0);
  found.sort((a, b) => b.score - a.score);
  summary.textContent = found.length > RESULTS_MAX ? `The best ${RESULTS_MAX} of ${found.length} results` : `${found.length} result${found.length === 1 ? "" : "s"}`;
  list.replaceChildren(...found.slice(0, RESULTS_MAX).map(each => resultOf(each.entry, new RegExp(`(${patterns.join("|")})`, "i"))));
}

function search() {
  results.hidden = !field.value.trim();
  if (results.hidden) return;
  menu.checked = false;
  scrollTo(0, 0);
  loadIndex().then(showResults, error => { summary.textContent = error.message; });
}

field.addEventListener("input", search);
field.addEventListener("keydown", event => { if (event.key === "Enter" && !results.hidden) list.querySelector("a")?.click(); });
// A result may be on this page, which must be visible before the browser scrolls to it.
list.addEventListener("click", event => {
  const click = /** @type {MouseEvent} */ (event);
  if (click.target instanceof HTMLAnchorElement && !click.ctrlKey && !click.metaKey && !click.shiftKey) results.hidden = true;
});
field.addEventListener("focus", () => { if (field.value) search(); });
document.addEventListener("keydown", event => {
  if (event.key !== "/" || event.target === field) return;
  event.preventDefault();
  field.focus();
});
document.querySelector(".pages [aria-current]")?.scrollIntoView({ block: "nearest" });
