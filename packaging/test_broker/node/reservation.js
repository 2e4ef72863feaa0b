// A port and a directory that stay the broker's while it is down. Neither keeps Node.js running.
"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { BrokerError } = require("./error.js");
const { firstLine, unref, waitFor, within } = require("./waiting.js");

const HOST = "127.0.0.1";

/** @typedef {{ port: number, directory: string, log: string, release(): Promise<void> }} Reservation */

/**
 * The kernel gives a bound port to nobody else who asks for a free one, and the broker can still bind it if nothing listens on it.
 * Node.js binds a socket only to listen or to connect, so the port is held by an idle connection that was accepted on it.
 * @param {number} wanted 0 for any
 * @param {number} waitMs
 * @returns {Promise<{ port: number, release(): void }>}
 */
async function reservePort(wanted, waitMs) {
  /** @type {net.Socket[]} */
  const ends = [];
  const release = () => ends.forEach((end) => end.destroy());
  const server = net.createServer((socket) => ends.push(socket.on("error", () => socket.destroy())));
  try {
    await within(once(server.listen({ host: HOST, port: wanted, exclusive: true }), "listening"), waitMs, "it was not bound");
    const { port } = /** @type {net.AddressInfo} */ (server.address());
    const holder = net.connect({ host: HOST, port });
    ends.push(holder);
    await within(once(holder, "connect"), waitMs, "it took no connection");
    const isOwn = (/** @type {net.Socket} */ end) => end !== holder && end.remotePort === holder.localPort;
    if (!(await waitFor(() => ends.some(isOwn), waitMs))) throw new Error(`it took no connection within ${waitMs} ms`);
    for (const end of ends) if (end !== holder && !isOwn(end)) end.destroy(); // a client was waiting for a fixed port
    unref(...ends);
    return { port, release };
  } catch (error) {
    release();
    throw new BrokerError(`cannot reserve ${wanted ? `port ${wanted}` : "a port"}: ${error}`);
  } finally {
    server.close();
  }
}

/**
 * The script `guardian` kills the broker and deletes the directory when its standard input ends, so also if this process is killed.
 * @param {number} waitMs
 * @returns {Promise<{ directory: string, release(): Promise<void> }>}
 */
async function reserveDirectory(waitMs) {
  // In a session of its own, the guardian survives a signal to the test's process group.
  const guardian = spawn("/bin/sh", [path.join(__dirname, "guardian"), path.resolve(os.tmpdir())], { cwd: "/", detached: true });
  let problem = "";
  let isOver = false;
  guardian.on("close", () => (isOver = true));
  guardian.on("error", (error) => ([problem, isOver] = [`${error}`, true]));
  guardian.stderr?.setEncoding("utf8").on("data", (text) => (problem += text));
  const line = firstLine(guardian.stdout);
  await waitFor(() => line.text !== undefined || isOver, waitMs);
  unref(guardian, guardian.stdin, guardian.stdout, guardian.stderr);
  const directory = line.text;
  if (directory === undefined) {
    guardian.stdin?.destroy();
    throw new BrokerError(`cannot create the broker's directory: ${problem || `no result within ${waitMs} ms`}`);
  }
  const release = async () => {
    guardian.stdin.destroy();
    if (!(await waitFor(() => isOver, waitMs))) throw new BrokerError(`${directory} was not deleted within ${waitMs} ms`);
    if (fs.existsSync(directory)) throw new BrokerError(`cannot delete ${directory}: ${problem}`);
  };
  return { directory, release };
}

/**
 * @param {number} wantedPort 0 for any
 * @param {number} waitMs
 * @returns {Promise<Reservation>}
 */
async function reserve(wantedPort, waitMs) {
  const port = await reservePort(wantedPort, waitMs);
  const place = await reserveDirectory(waitMs).catch((error) => {
    port.release();
    throw error;
  });
  return { port: port.port, directory: place.directory, log: path.join(place.directory, "broker.log"), release: () => place.release().finally(port.release) };
}

module.exports = { HOST, reserve };
