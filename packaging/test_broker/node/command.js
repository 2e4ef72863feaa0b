// The command `braid`, where a JavaScript runtime runs it. It passes on the signals and the exit code.
"use strict";

const { spawn } = require("node:child_process");
const os = require("node:os");
const tty = require("node:tty");
const { explainSpawnError, findProgram } = require("./program.js");

/** @param {unknown} error */
function fail(error) {
  process.stderr.write(`braid: ${/** @type {Error} */ (error).message}\n`);
  process.exit(1);
}

try {
  const child = spawn(findProgram(), process.argv.slice(2), { stdio: "inherit" });
  // A terminal sends Ctrl-C to the program too, which would take a second one for a forced shutdown.
  const hasTerminal = [0, 1, 2].some((descriptor) => tty.isatty(descriptor));
  process.on("SIGINT", () => hasTerminal || child.kill("SIGINT"));
  for (const signal of /** @type {const} */ (["SIGTERM", "SIGHUP"])) process.on(signal, () => child.kill(signal));
  child.on("error", (error) => fail(explainSpawnError(error)));
  child.on("exit", (code, signal) => process.exit(signal ? 128 + os.constants.signals[signal] : code));
} catch (error) {
  fail(error);
}
