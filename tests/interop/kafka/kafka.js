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

async function countCommitted(admin) {
  const offsets = await admin.fetchOffsets({ groupId: topic, topics: [topic] });
  return offsets[0].partitions.reduce((n, p) => n + Number(p.offset), 0);
}

async function main() {
  const admin = kafka.admin();
  await admin.connect();
  const created = await admin.createTopics({
    topics: [{ topic, numPartitions: 4 }],
  });
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1 });
  await producer.connect();
  // Send to one partition at a time.  When kafkajs 2.2.4 retries a send, it
  // skips the brokers that have already responded.  It thus drops the records
  // of a partition whose leadership has moved to such a broker.
  for (let i = 0; i < count; i += 100) {
    const partition = Math.floor(i / 200) % 4;
    const messages = [];
    for (let j = i; j < i + 100 && j < count; j++)
      messages.push({ partition, key: String(j), value: String(j) });
    await producer.send({
      topic,
      messages,
      compression: i % 200 ? CompressionTypes.GZIP : CompressionTypes.None,
    });
  }
  await producer.disconnect();

  const seen = new Set();
  const consumers = [1, 2].map(() =>
    kafka.consumer({ groupId: topic, maxWaitTimeInMs: 500 })
  );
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
  // A rebalance can reject a commit.  The consumers must then read and commit
  // again, so keep them running.
  const end = Date.now() + 60000;
  while ((await countCommitted(admin)) != count && Date.now() < end)
    await new Promise((resolve) => setTimeout(resolve, 100));
  for (const c of consumers) await c.disconnect();
  const committed = await countCommitted(admin);
  const groups = await admin.listGroups();
  await admin.deleteTopics({ topics: [topic] });
  const left = (await admin.listTopics()).includes(topic);
  await admin.disconnect();
  console.log(
    JSON.stringify({
      created,
      seen: seen.size,
      committed,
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
