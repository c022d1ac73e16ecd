// kafka.js: test the producer, consumer group and admin client of kafkajs.
//
// usage: node kafka.js BROKERS TOPIC COUNT; NODE_PATH must contain kafkajs.
// Writes COUNT numbers to a new topic with four partitions and reads them with
// two consumers of a group.  The last line is a JSON object.
const { Kafka, CompressionTypes, logLevel } = require("kafkajs");

const [brokers, topic, count] = process.argv.slice(2);
const kafka = new Kafka({
  brokers: brokers.split(","),
  logLevel: logLevel.ERROR,
  retry: { retries: 20 },
});

async function main() {
  const admin = kafka.admin();
  await admin.connect();
  const created = await admin.createTopics({
    topics: [{ topic, numPartitions: 4 }],
  });
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  for (let i = 0; i < count; i += 100) {
    const messages = [];
    for (let j = i; j < i + 100 && j < count; j++)
      messages.push({ key: String(j), value: String(j) });
    await producer.send({
      topic,
      messages,
      compression: i % 200 ? CompressionTypes.GZIP : CompressionTypes.None,
    });
  }
  await producer.disconnect();

  const seen = new Set();
  const consumers = [1, 2].map(() => kafka.consumer({ groupId: topic }));
  await new Promise((resolve, reject) => {
    for (const c of consumers)
      c.connect()
        .then(() => c.subscribe({ topics: [topic], fromBeginning: true }))
        .then(() =>
          c.run({
            eachMessage: async ({ message }) => {
              seen.add(message.value.toString());
              if (seen.size == count) resolve();
            },
          })
        )
        .catch(reject);
  });
  for (const c of consumers) await c.disconnect();
  const offsets = await admin.fetchOffsets({ groupId: topic, topics: [topic] });
  const groups = await admin.listGroups();
  await admin.deleteTopics({ topics: [topic] });
  const left = (await admin.listTopics()).includes(topic);
  await admin.disconnect();
  console.log(
    JSON.stringify({
      created,
      seen: seen.size,
      committed: offsets[0].partitions.reduce((n, p) => n + Number(p.offset), 0),
      grouped: groups.groups.some((g) => g.groupId == topic),
      left,
    })
  );
}

main().then(
  () => process.exit(0),
  (e) => {
    console.error(e);
    process.exit(1);
  }
);
