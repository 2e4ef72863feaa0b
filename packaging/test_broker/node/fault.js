// Injects a fault with the command `braid fault`.
"use strict";

const { execFile } = require("node:child_process");
const { randomBytes } = require("node:crypto");
const { promisify } = require("node:util");
const { BrokerError } = require("./error.js");
const { environment, findProgram } = require("./program.js");
const { within } = require("./waiting.js");

/** @import * as Api from "./index" */

/**
 * @param {string} api
 * @param {Omit<Api.FaultOptions, "commandConfig">} options
 */
function faultArguments(api, { error, delayMs, disconnect, loseResponse, topic, group, clientId, count, ...unknown }) {
  for (const name of Object.keys(unknown))
    throw new TypeError(`unknown option ${name}; a fault takes { error, delayMs, disconnect, loseResponse, topic, group, clientId, count, commandConfig }`);
  const values = { api, error, delay: delayMs === undefined ? undefined : `${delayMs}ms`, topic, group, "client-id": clientId, count };
  const words = Object.entries(values).flatMap(([option, value]) => {
    if (value === undefined) return [];
    return value === "" ? [`--${option}`, ""] : [`--${option}=${value}`];
  });
  return [...words, ...(disconnect ? ["--disconnect"] : []), ...(loseResponse ? ["--lose-response"] : [])];
}

/**
 * @param {{ address: string, waitMs: number, isDown(): boolean }} broker
 * @param {string} api
 * @param {Api.FaultOptions} [options]
 * @returns {Promise<Api.Fault>}
 */
async function injectFault(broker, api, { commandConfig, ...options } = {}) {
  const name = randomBytes(6).toString("hex");
  const common = [name, `--bootstrap-server=${broker.address}`, "--format=json", ...(commandConfig ? [`--command-config=${commandConfig}`] : [])];

  /**
   * @param {...string} words
   * @returns {Promise<{ hits: number }[]>}
   */
  async function run(...words) {
    const running = promisify(execFile)(findProgram(), ["fault", ...words, ...common], { env: environment() });
    try {
      return JSON.parse((await within(running, broker.waitMs, "it did not end")).stdout);
    } catch (error) {
      running.child?.kill("SIGKILL");
      throw new BrokerError(/** @type {{ stderr?: string }} */ (error).stderr?.trim() || `cannot run braid fault: ${error}`);
    }
  }

  await run("set", ...faultArguments(api, options));
  /** @type {number | undefined} */
  let finalHits;
  async function clear() {
    if (finalHits === undefined && !broker.isDown()) finalHits = (await run("clear", "--if-exists"))[0]?.hits;
  }
  return { name, hits: async () => finalHits ?? (await run("list"))[0].hits, clear, [Symbol.asyncDispose]: clear };
}

module.exports = { injectFault };
