// The class Broker of the npm package. braid_kafka_test.py runs this file, and checks that it leaves nothing behind.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const { test } = require("node:test");
const { Broker, BrokerError, withBroker } = require("braid-kafka");

const timeoutMs = 300_000;

function braid(broker, command, input = "") {
  return execFileSync(process.env.BRAID_PROGRAM, [...command.split(" "), "-b", broker.bootstrapServers], { input, encoding: "utf8", stdio: "pipe" });
}

function topicsOf(broker) {
  return Object.fromEntries(JSON.parse(braid(broker, "topic list -o json")).map((topic) => [topic.topic, topic.partition_count]));
}

test("topics and settings apply to parallel brokers, and the variables of the application do not", async (context) => {
  process.env.KAFKA_NUM_PARTITIONS = "7";
  context.after(() => delete process.env.KAFKA_NUM_PARTITIONS);
  const options = [{ topics: ["a:3", "b"], settings: { "num.partitions": 2, "auto.create.topics.enable": false } }, { topics: { a: 4 } }, { topics: "orders" }];
  const found = await Promise.all(options.map((each) => withBroker({ ...each, timeoutMs }, topicsOf)));
  assert.deepEqual(found, [{ a: 3, b: 2 }, { a: 4 }, { orders: 1 }]);
});

test("an outage keeps the port and the data", () =>
  withBroker({ topics: ["a"], timeoutMs }, async (broker) => {
    const address = broker.bootstrapServers;
    for (const end of ["kill", "stop"]) {
      braid(broker, "topic produce a", `${end}\n`);
      await broker[end]();
      await assert.rejects(once(net.connect(broker.port, "127.0.0.1"), "connect"), { code: "ECONNREFUSED" });
      assert.equal(await broker.start(), address);
    }
    assert.equal(await broker.restart(), address);
    assert.equal(braid(broker, "topic consume a"), "kill\nstop\n");
  }));

test("the port stays bound during an outage", () =>
  withBroker({ timeoutMs }, async (broker) => {
    await broker.kill();
    const port = broker.port.toString(16).toUpperCase().padStart(4, "0");
    assert.match(fs.readFileSync("/proc/net/tcp", "utf8"), new RegExp(`: 0100007F:${port} \\S+ 01 `));
  }));

test("a failed start rejects with the log", async () => {
  await assert.rejects(new Broker({ settings: { "num.partitions": "many" }, timeoutMs }).start(), (error) => {
    assert.match(error.message, /exit code 2.*num\.partitions/s);
    return error instanceof BrokerError && error.log.includes("num.partitions");
  });
  await assert.rejects(new Broker({ timeoutMs: 0 }).start(), /not ready within 0 ms/);
});

test("a misspelled setting gets a warning", async (context) => {
  const warn = context.mock.method(process, "emitWarning", () => {});
  await withBroker({ settings: { "num.partitons": 2 }, timeoutMs }, () => {});
  assert.match(warn.mock.calls[0].arguments[0], /num\.partitons is an unknown configuration key/);
});

test("a missing temporary directory is named", async (context) => {
  const before = process.env.TMPDIR;
  process.env.TMPDIR = "/no/such/folder";
  context.after(() => (process.env.TMPDIR = before));
  await assert.rejects(new Broker().start(), /cannot create.*\/no\/such\/folder/);
});

test("the level of the log does not matter", async (context) => {
  process.env.BRAID_LOG_LEVEL = "error";
  context.after(() => delete process.env.BRAID_LOG_LEVEL);
  assert.equal(await withBroker({ timeoutMs }, (broker) => broker.log()), "");
});

test("a fixed port is used, or named if it is taken", () =>
  withBroker({ timeoutMs }, async (first) => {
    const { port } = first;
    await assert.rejects(new Broker({ port, timeoutMs }).start(), new RegExp(`port ${port}.*EADDRINUSE`));
    await first.kill();
    assert.equal(await withBroker({ port, timeoutMs }, (second) => second.port), port);
  }));

test("a fault strikes until it is cleared", () =>
  withBroker({ topics: ["a"], timeoutMs }, async (broker) => {
    const fault = await broker.fault("Produce", { topic: "a", error: "POLICY_VIOLATION" });
    assert.throws(() => braid(broker, "topic produce a", "lost\n"), /POLICY_VIOLATION/);
    assert.equal(await fault.hits(), 1);
    await fault.clear();
    braid(broker, "topic produce a", "kept\n");
    assert.deepEqual([braid(broker, "topic consume a"), await fault.hits()], ["kept\n", 1]);
    await assert.rejects(broker.fault("Fetch", { group: "g", disconnect: true }), /only OffsetCommit/);
    await assert.rejects(broker.fault("Fetch", { lose_response: true }), /unknown option lose_response/);
  }));

test("start names an unsupported platform", async (context) => {
  const { platform } = process;
  Object.defineProperty(process, "platform", { value: "darwin" });
  context.after(() => Object.defineProperty(process, "platform", { value: platform }));
  await assert.rejects(new Broker().start(), /no broker for darwin.*needs Linux/);
});

test("mistaken options are refused", () => {
  assert.throws(() => new Broker({ topic: "a" }), /unknown option topic/);
  for (const options of [{ topics: new Set(["a"]) }, { topics: new Map([["a", 2]]) }, { topics: [{ topic: "a" }] }, { settings: new Map([["a", 1]]) }])
    assert.throws(() => new Broker(options), /must be a/);
  assert.throws(() => new Broker({ settings: { "num.partitions": undefined } }), /num\.partitions/);
});

test("close waits for a start that is under way, and a failing body closes its broker", async () => {
  const broker = new Broker({ timeoutMs });
  await Promise.all([broker.start(), broker.close()]);
  await assert.rejects(withBroker({ timeoutMs }, () => assert.fail("planted")), /planted/);
  assert.deepEqual(fs.readdirSync(process.env.TMPDIR), []);
});
