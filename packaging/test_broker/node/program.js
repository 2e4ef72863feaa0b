// The program `braid` in this package. One package serves every platform, so it has a folder for each architecture that it supports.
"use strict";

const fs = require("node:fs");
const path = require("node:path");
const { BrokerError } = require("./error.js");

/** @type {Record<string, string | undefined>} */
const MACHINES = { x64: "x86_64", arm64: "aarch64" };
const REQUIREMENT = "It needs Linux on x64 or arm64 with glibc 2.34 or later; run the tests in a container such as Debian 12, or in WSL";
// They are meant for the application under test or for a real broker, and would configure this one.
const FOREIGN_VARIABLES = /^(KAFKA_|CLUSTER_ID|NOTIFY_SOCKET|BRAID_COMMAND_CONFIG)/;

function findProgram() {
  const machine = process.platform === "linux" && MACHINES[process.arch];
  if (!machine) throw new BrokerError(`braid-kafka has no broker for ${process.platform} on ${process.arch}. ${REQUIREMENT}`);
  const program = path.join(__dirname, machine, "bin/braid");
  if (!fs.existsSync(program)) throw new BrokerError(`this build of braid-kafka has no broker for ${process.arch}: ${program} is missing`);
  return program;
}

/** @param {unknown} error */
function explainSpawnError(error) {
  // The program exists, so the missing file is its loader.
  if (/** @type {NodeJS.ErrnoException} */ (error).code === "ENOENT")
    return new BrokerError(`braid-kafka has no broker for a system without glibc, such as Alpine with musl. ${REQUIREMENT}`);
  return new BrokerError(`cannot run the broker: ${error}`);
}

function environment() {
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !FOREIGN_VARIABLES.test(name)));
}

module.exports = { environment, explainSpawnError, findProgram };
