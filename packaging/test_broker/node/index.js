// A temporary Braid broker for tests. index.d.ts documents the interface.
"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");
// A test's fake timers replace the global functions, but not this reference.
const { setTimeout: sleep } = require("node:timers/promises");
const { BrokerError } = require("./error.js");
const { HOST, reserve } = require("./reservation.js");

/** @import { ChildProcess } from "node:child_process" */
/** @import * as Api from "./index" */
/** @import { Reservation } from "./reservation.js" */

const PROGRAM = path.join(__dirname, os.machine(), "bin/braid");
const READY = "Transitioning from RECOVERY to RUNNING";
// They are meant for the application under test or for a real broker, and would configure this one.
const FOREIGN_VARIABLES = /^(KAFKA_|CLUSTER_ID|NOTIFY_SOCKET)/;
const SETTING_WARNING = / warning config: ((\S+) .*)/g;
const POLL_MS = 5;

/** @param {ChildProcess} child */
const hasEnded = (child) => child.exitCode !== null || child.signalCode !== null;

/** @param {ChildProcess} child */
const describeEnd = (child) => (child.signalCode ? `signal ${child.signalCode}` : `exit code ${child.exitCode}`);

/**
 * Resolves to whether the condition came true in time. It counts its pauses, because a test may have frozen the clock.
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
function overrideArgument(key, value) {
  if (!["string", "number", "boolean"].includes(typeof value)) throw new TypeError(`the setting ${key} must be a string, a number or a boolean`);
  return `--override=${key}=${value}`;
}

/** @implements {Api.Broker} */
class Broker {
  #topics;
  #overrides;
  #timeoutMs;
  /** @type {Reservation | undefined} */
  #reservation;
  /** @type {ChildProcess | undefined} */
  #process;
  /** @type {Promise<unknown>} */
  #lastCall = Promise.resolve();

  /** @param {Api.BrokerOptions} [options] */
  constructor({ topics = [], settings = {}, timeoutMs = 30_000, ...unknown } = {}) {
    for (const name of Object.keys(unknown)) throw new TypeError(`unknown option ${name}; a Broker takes { topics, settings, timeoutMs }`);
    this.#topics = topicArguments(topics);
    this.#overrides = new Map(entriesOf("settings", settings).map(([key, value]) => [key, overrideArgument(key, value)]));
    this.#timeoutMs = timeoutMs;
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
      this.#reservation = await reserve();
      try {
        await this.#launch(this.#reservation, this.#topics);
      } catch (error) {
        await this.#close();
        throw error;
      }
      for (const [, warning, key] of this.log().matchAll(SETTING_WARNING)) if (this.#overrides.has(key)) process.emitWarning(`Braid: ${warning}`);
    } else if (!this.#process || hasEnded(this.#process)) {
      await this.#launch(this.#reservation, []);
    }
    return this.bootstrapServers;
  }

  async #stop() {
    const child = this.#process;
    if (!child) return;
    child.kill("SIGTERM");
    const hasStopped = await waitFor(() => hasEnded(child), this.#timeoutMs);
    await this.#kill();
    if (!hasStopped) throw new BrokerError(`the broker did not stop within ${this.#timeoutMs} ms`, this.log());
    if (child.exitCode !== 0) throw new BrokerError(`the broker ended with ${describeEnd(child)}`, this.log());
  }

  async #kill() {
    const child = this.#process;
    this.#process = undefined;
    if (!child || hasEnded(child)) return;
    child.ref();
    child.kill("SIGKILL");
    await once(child, "exit");
  }

  async #close() {
    await this.#kill();
    const reservation = this.#reservation;
    this.#reservation = undefined;
    await reservation?.release();
  }

  /**
   * @param {Reservation} reservation
   * @param {string[]} topics
   */
  async #launch({ port, directory, log }, topics) {
    const words = ["serve", path.join(__dirname, "test.properties"), `--port=${port}`, `--default=log.dir=${directory}/data`];
    const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !FOREIGN_VARIABLES.test(name)));
    const output = fs.openSync(log, "a");
    const earlierBytes = fs.fstatSync(output).size;
    let child;
    try {
      // Ctrl-C in a debugger must not reach the broker, so it too gets a session of its own.
      child = spawn(PROGRAM, [...words, ...this.#overrides.values(), ...topics], { env, stdio: ["ignore", output, output], detached: true });
      await once(child, "spawn");
    } catch (error) {
      throw new BrokerError(`cannot run the broker: ${error}`);
    } finally {
      fs.closeSync(output);
    }
    child.unref();
    this.#process = child;
    const isReady = () => fs.readFileSync(log).includes(READY, earlierBytes);
    const isInTime = await waitFor(() => isReady() || hasEnded(child), this.#timeoutMs);
    if (isInTime && !hasEnded(child)) return;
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
