// kafka_node.js: test kafka-node, a client without support for record batches.
//
// usage: node kafka_node.js BROKERS TOPIC COUNT
// NODE_PATH must contain kafka-node.  Writes COUNT values, half of them
// compressed, reads them with a consumer group, and prints how many it read.
const kafka = require("kafka-node");

const [kafkaHost, topic, count] = process.argv.slice(2);
const client = new kafka.KafkaClient({ kafkaHost });
const producer = new kafka.HighLevelProducer(client);

function fail(e) {
  console.error(e);
  process.exit(1);
}

function read() {
  const group = new kafka.ConsumerGroup(
    { kafkaHost, groupId: topic, fromOffset: "earliest" },
    topic
  );
  const seen = new Set();
  group.on("error", fail);
  group.on("message", (m) => {
    seen.add(m.value);
    if (seen.size == count)
      group.close(true, () => {
        console.log(seen.size);
        process.exit(0);
      });
  });
}

function write(from, to, attributes, then) {
  const messages = [];
  for (let i = from; i < to; i++) messages.push(`value ${i}`);
  producer.send([{ topic, messages, attributes }], (e) =>
    e ? fail(e) : then()
  );
}

producer.on("error", fail);
producer.on("ready", () =>
  client.refreshMetadata([topic], (e) => {
    if (e) fail(e);
    write(0, count / 2, 0, () => write(count / 2, count, 1, read));
  })
);
