// Waits with a limit. They count their pauses instead of reading the clock, which a test may have frozen.
"use strict";

// A test's fake timers replace the global functions, but not this reference.
const { setTimeout: sleep } = require("node:timers/promises");

const POLL_MS = 5;

/**
 * Resolves to whether the condition came true in time.
 * @param {() => boolean} condition
 * @param {number} timeoutMs
 */
async function waitFor(condition, timeoutMs) {
  for (let waitedMs = 0; !condition(); waitedMs += POLL_MS) {
    if (waitedMs >= timeoutMs) return false;
    await sleep(POLL_MS);
  }
  return true;
}

/**
 * @template T
 * @param {Promise<T>} promise
 * @param {number} timeoutMs
 * @param {string} problem
 */
async function within(promise, timeoutMs, problem) {
  let isSettled = false;
  const settle = () => (isSettled = true);
  promise.then(settle, settle);
  if (!(await waitFor(() => isSettled, timeoutMs))) throw new Error(`${problem} within ${timeoutMs} ms`);
  return await promise;
}

/**
 * The result gets its `text` once the line is complete.
 * @param {import("node:stream").Readable | null | undefined} stream
 */
function firstLine(stream) {
  /** @type {{ text?: string }} */
  const line = {};
  let received = "";
  stream?.setEncoding("utf8").on("data", (text) => {
    received += text;
    if (received.includes("\n")) line.text = received.slice(0, received.indexOf("\n"));
  });
  return line;
}

/**
 * Lets the process end while these are open. In some runtimes, a child's pipes lack the method and do not need it.
 * @param {...(object | null)} handles
 */
function unref(...handles) {
  for (const handle of handles) /** @type {{ unref?: () => void } | null} */ (handle)?.unref?.();
}

module.exports = { firstLine, unref, waitFor, within };
