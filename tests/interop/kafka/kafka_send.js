// kafka_send.js: write one record to partition 0 with kafkajs.
//
// usage: node kafka_send.js BROKER TOPIC VALUE; NODE_PATH must contain kafkajs.
const { Kafka, logLevel } = require("kafkajs");

const [broker, topic, value] = process.argv.slice(2);
const producer = new Kafka({
  brokers: [broker],
  logLevel: logLevel.ERROR,
  retry: { retries: 20, maxRetryTime: 2000 },
}).producer();

async function main() {
  await producer.connect();
  await producer.send({ topic, messages: [{ partition: 0, value }] });
  await producer.disconnect();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
