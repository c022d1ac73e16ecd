// kafka_sasl.js: log in with kafkajs over TLS, and use three topics.
//
// usage: node kafka_sasl.js BROKERS CA MECHANISM USER PASSWORD VALUE
// NODE_PATH must contain kafkajs.  Prints what the user can do, as
// test_kafka_sasl.sh expects it.
const fs = require("fs");
const { Kafka, logLevel } = require("kafkajs");

const [brokers, ca, mechanism, username, password, value] =
  process.argv.slice(2);
const kafka = new Kafka({
  brokers: brokers.split(","),
  ssl: { ca: fs.readFileSync(ca) },
  sasl: { mechanism, username, password },
  connectionTimeout: 20000,
  logLevel: logLevel.NOTHING,
});

function refusal(e) {
  if (e.type !== "TOPIC_AUTHORIZATION_FAILED") throw e;
  return "denied";
}

async function write(topic) {
  const producer = kafka.producer();
  await producer.connect();
  return producer
    .send({ topic, messages: [{ value }] })
    .then(() => "written", refusal);
}

async function read(topic, wanted) {
  const groupId = `own-${topic}-${value}`;
  const consumer = kafka.consumer({ groupId, maxWaitTimeInMs: 100 });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  return new Promise((resolve) =>
    consumer.run({
      eachMessage: async ({ message }) => {
        if (message.value.toString() === wanted) resolve("read");
      },
    })
  );
}

async function main() {
  console.log(
    await write("own"),
    await write("news"),
    await read("own", value),
    await read("news", "news"),
    await read("hidden", "hidden").catch(refusal)
  );
  process.exit(0);
}

main().catch((e) => {
  console.log(e.name);
  process.exit(1);
});
