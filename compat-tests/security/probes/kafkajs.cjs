// The KafkaJS probe of mechanisms_test.py.
const { readFileSync } = require("node:fs");
const timers = require("node:timers/promises");
const { Kafka, logLevel } = require("kafkajs");

function clientOf({ address, protocol, mechanism, user, secret, authority, store }) {
  const identity = store ? { cert: readFileSync(store), key: readFileSync(store) } : {};
  const oauthBearerProvider = async () => ({ value: secret });
  return new Kafka({
    brokers: [address],
    ssl: protocol.endsWith("SSL") && { ca: readFileSync(authority), ...identity },
    sasl: mechanism ? { mechanism, username: user, password: secret, oauthBearerProvider } : undefined,
    connectionTimeout: 30000,
    retry: { retries: 3 },
    logLevel: logLevel.NOTHING,
  });
}

async function probe(given) {
  const { topic, seconds } = given;
  const producer = clientOf(given).producer();
  const consumer = clientOf(given).consumer({ groupId: topic, maxWaitTimeInMs: 100 });
  try {
    await producer.connect();
    for (let i = 0; i <= 10 * seconds; i++) {
      await producer.send({ topic, messages: [{ value: topic }] });
      await timers.setTimeout(100);
    }
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    return await new Promise((resolve, reject) => {
      consumer.run({ eachMessage: async ({ message }) => resolve(message.value.toString()) }).catch(reject);
    });
  } catch (error) {
    return `error: ${error.message}`;
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect()]);
  }
}

async function main() {
  for (const given of JSON.parse(readFileSync(0, "utf8"))) console.log("result:", await probe(given));
}

main();
