// A port and a directory that stay the broker's while it is down. Neither keeps Node.js running.
"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { BrokerError } = require("./error.js");

const HOST = "127.0.0.1";

/** @typedef {{ port: number, directory: string, log: string, release(): Promise<void> }} Reservation */

/**
 * The kernel gives a bound port to nobody else who asks for a free one, and the broker can still bind it if nothing listens on it.
 * Node.js binds a socket only to listen or to connect, so the port is the local end of an idle connection within this process.
 * @returns {Promise<{ port: number, release(): void }>}
 */
async function reservePort() {
  const server = net.createServer().listen({ host: HOST, port: 0, exclusive: true });
  try {
    await once(server, "listening");
    const holder = net.connect({ host: HOST, port: /** @type {net.AddressInfo} */ (server.address()).port, localAddress: HOST });
    /** @type {Promise<net.Socket>} */
    const accepted = new Promise((resolve) => {
      server.on("connection", (socket) => (socket.remotePort === holder.localPort ? resolve(socket) : socket.destroy()));
    });
    await once(holder, "connect");
    const ends = [(await accepted).unref(), holder.unref()];
    return { port: Number(holder.localPort), release: () => ends.forEach((end) => end.destroy()) };
  } finally {
    server.close();
  }
}

/**
 * The script `guardian` kills the broker and deletes the directory when its standard input ends, so also if this process is killed.
 * @returns {Promise<{ directory: string, release(): Promise<void> }>}
 */
async function reserveDirectory() {
  // In a session of its own, the guardian survives a signal to the test's process group.
  const guardian = spawn("/bin/sh", [path.join(__dirname, "guardian"), path.resolve(os.tmpdir())], { cwd: "/", detached: true });
  await once(guardian, "spawn");
  const closed = once(guardian, "close");
  let problem = "";
  guardian.stderr.setEncoding("utf8").on("data", (text) => (problem += text));
  const [line] = await Promise.race([once(guardian.stdout.setEncoding("utf8"), "data"), closed]);
  if (typeof line !== "string") throw new BrokerError(`cannot create the broker's directory: ${problem}`);

  const directory = line.slice(0, -1);
  const pipes = /** @type {net.Socket[]} */ ([guardian.stdin, guardian.stdout, guardian.stderr]);
  const handles = [guardian, ...pipes];
  handles.forEach((handle) => handle.unref());
  async function release() {
    handles.forEach((handle) => handle.ref());
    guardian.stdin.destroy();
    await closed;
    if (fs.existsSync(directory)) throw new BrokerError(`cannot delete ${directory}: ${problem}`);
  }
  return { directory, release };
}

/** @returns {Promise<Reservation>} */
async function reserve() {
  const port = await reservePort();
  const place = await reserveDirectory().catch((error) => {
    port.release();
    throw error;
  });
  return { port: port.port, directory: place.directory, log: path.join(place.directory, "broker.log"), release: () => place.release().finally(port.release) };
}

module.exports = { HOST, reserve };
