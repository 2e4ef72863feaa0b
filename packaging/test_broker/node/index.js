// A temporary Braid broker for tests. index.d.ts documents the interface.
"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const { BrokerError } = require("./error.js");
const { injectFault } = require("./fault.js");
const { environment, explainSpawnError, findProgram } = require("./program.js");
const { HOST, reserve } = require("./reservation.js");
const { firstLine, unref, waitFor, within } = require("./waiting.js");

/** @import { ChildProcess } from "node:child_process" */
/** @import * as Api from "./index" */
/** @import { Reservation } from "./reservation.js" */

// The limit of the waits other than for a start or a stop, unless the broker's timeout is longer.
const WAIT_MS_MIN = 30_000;
const PORT_MAX = 65_535;

// Deno sets a child's signalCode when the signal is sent, so only the event tells that it has ended.
const ended = new WeakSet();

/** @param {ChildProcess} child */
const hasEnded = (child) => ended.has(child);

/** @param {ChildProcess} child */
const describeEnd = (child) => (child.signalCode ? `signal ${child.signalCode}` : `exit code ${child.exitCode}`);

/**
 * Object.entries() would silently find nothing in a Map or a Set.
 * @param {string} option
 * @param {object} value
 */
function entriesOf(option, value) {
  if (typeof value !== "object" || value === null || Symbol.iterator in value) throw new TypeError(`${option} must be a plain object`);
  return Object.entries(value);
}

/** @param {NonNullable<Api.BrokerOptions["topics"]>} topics */
function topicArguments(topics) {
  const isList = typeof topics === "string" || Array.isArray(topics);
  const list = isList ? [topics].flat() : entriesOf("topics that are no array", topics).map((entry) => entry.join(":"));
  if (list.some((topic) => typeof topic !== "string")) throw new TypeError('each topic must be a string such as "orders:3"');
  return list.map((topic) => `--topic=${topic}`);
}

/**
 * @param {string} key
 * @param {unknown} value
 */
function settingText(key, value) {
  if (!["string", "number", "boolean"].includes(typeof value)) throw new TypeError(`the setting ${key} must be a string, a number or a boolean`);
  return `${value}`;
}

/** @implements {Api.Broker} */
class Broker {
  #topics;
  #settings;
  #timeoutMs;
  #waitMs;
  #port;
  /** @type {Reservation | undefined} */
  #reservation;
  /** @type {ChildProcess | undefined} */
  #process;
  /** @type {Promise<unknown>} */
  #lastCall = Promise.resolve();

  /** @param {Api.BrokerOptions} [options] */
  constructor({ topics = [], settings = {}, timeoutMs = 30_000, port = 0, ...unknown } = {}) {
    for (const name of Object.keys(unknown)) throw new TypeError(`unknown option ${name}; a Broker takes { topics, settings, timeoutMs, port }`);
    if (!Number.isInteger(port) || port < 0 || port > PORT_MAX) throw new TypeError(`port must be a whole number from 0 to ${PORT_MAX}`);
    if (!(timeoutMs >= 0)) throw new TypeError("timeoutMs must be a number of milliseconds");
    this.#topics = topicArguments(topics);
    this.#settings = new Map(entriesOf("settings", settings).map(([key, value]) => [key, settingText(key, value)]));
    this.#timeoutMs = timeoutMs;
    this.#waitMs = Math.max(timeoutMs, WAIT_MS_MIN);
    this.#port = port;
  }

  get port() {
    if (!this.#reservation) throw new BrokerError("the broker has an address only between `await broker.start()` and close()");
    return this.#reservation.port;
  }

  get bootstrapServers() {
    return `${HOST}:${this.port}`;
  }

  log() {
    return this.#reservation ? fs.readFileSync(this.#reservation.log, "utf8") : "";
  }

  start() {
    return this.#enqueue(() => this.#start());
  }

  stop() {
    return this.#enqueue(() => this.#stop());
  }

  kill() {
    return this.#enqueue(() => this.#kill());
  }

  restart() {
    return this.#enqueue(() => this.#stop().then(() => this.#start()));
  }

  /** @type {Api.Broker["fault"]} */
  fault(api, options) {
    const isDown = () => !this.#process || hasEnded(this.#process);
    return this.#enqueue(() => injectFault({ address: this.bootstrapServers, waitMs: this.#waitMs, isDown }, api, options));
  }

  close() {
    return this.#enqueue(() => this.#close());
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  /**
   * A hook may call close() while a test that has timed out is still starting the broker.
   * @template T
   * @param {() => Promise<T>} call
   */
  async #enqueue(call) {
    const result = this.#lastCall.then(call);
    this.#lastCall = Promise.allSettled([result]);
    return await result;
  }

  async #start() {
    if (!this.#reservation) {
      findProgram();
      this.#reservation = await reserve(this.#port, this.#waitMs);
      try {
        for (const warning of await this.#launch(this.#reservation, this.#topics))
          if (this.#settings.has(warning.split(" ")[0])) process.emitWarning(`Braid: ${warning}`);
      } catch (error) {
        await this.#close();
        throw error;
      }
    } else if (!this.#process || hasEnded(this.#process)) {
      await this.#kill();
      await this.#launch(this.#reservation, []);
    }
    return this.bootstrapServers;
  }

  async #stop() {
    const child = this.#process;
    if (!child) return;
    child.stdin?.destroy();
    const hasStopped = await waitFor(() => hasEnded(child), this.#timeoutMs);
    await this.#kill();
    if (!hasStopped) throw new BrokerError(`the broker did not stop within ${this.#timeoutMs} ms`, this.log());
    if (child.exitCode !== 0) throw new BrokerError(`the broker ended with ${describeEnd(child)}`, this.log());
  }

  async #kill() {
    const child = this.#process;
    this.#process = undefined;
    if (!child) return;
    child.kill("SIGKILL");
    child.stdin?.destroy();
    child.stdout?.destroy();
    if (!(await waitFor(() => hasEnded(child), this.#waitMs))) throw new BrokerError(`the killed broker did not end within ${this.#waitMs} ms`);
  }

  async #close() {
    const reservation = this.#reservation;
    this.#reservation = undefined;
    await this.#kill().finally(() => reservation?.release());
  }

  /**
   * Resolves to the warnings about the configuration.
   * @param {Reservation} reservation
   * @param {string[]} topics
   * @returns {Promise<string[]>}
   */
  async #launch({ port, directory, log }, topics) {
    const { "log.dirs": directories, "log.dir": data = `${directory}/data`, ...settings } = Object.fromEntries(this.#settings);
    const overrides = Object.entries(settings).map(([key, value]) => `--override=${key}=${value}`);
    const words = ["serve", "--dev", "--supervised", `--port=${port}`, `--data-dir=${directories || data}`, ...overrides, ...topics];
    const output = fs.openSync(log, "a");
    /** @type {ChildProcess} */
    let child;
    let line;
    try {
      // Ctrl-C in a debugger must not reach the broker, so it too gets a session of its own.
      child = spawn(findProgram(), words, { env: environment(), stdio: ["pipe", "pipe", output], detached: true });
      child.on("exit", () => ended.add(child));
      line = firstLine(child.stdout);
      await within(once(child, "spawn"), this.#waitMs, "it was not spawned");
    } catch (error) {
      throw explainSpawnError(error);
    } finally {
      fs.closeSync(output);
    }
    this.#process = child;
    const isInTime = await waitFor(() => line.text !== undefined || hasEnded(child), this.#timeoutMs);
    child.stdout?.destroy();
    unref(child, child.stdin);
    if (line.text !== undefined) return JSON.parse(line.text).warnings;
    await this.#kill();
    const problem = isInTime ? `did not start, and ended with ${describeEnd(child)}` : `was not ready within ${this.#timeoutMs} ms`;
    throw new BrokerError(`the broker ${problem}`, this.log());
  }
}

/** @type {typeof Api.withBroker} */
async function withBroker(options, body) {
  if (typeof body !== "function") throw new TypeError("withBroker takes the options and then a function");
  const broker = new Broker(options);
  try {
    await broker.start();
    return await body(broker);
  } finally {
    await broker.close();
  }
}

module.exports = { Broker, BrokerError, withBroker };
