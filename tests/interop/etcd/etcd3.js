// etcd3.js: npm's etcd3 writes, watches and holds a lease while servers die.
//
// usage: node etcd3.js ENDPOINTS SECONDS; NODE_PATH must contain etcd3.
// Stops after SECONDS, or after at least 100 writes if the key js/stop exists.
// Prints a line of JSON: the number of writes, how many the watch missed,
// whether the events were in order, and how often the lease was lost.
"use strict";
const { Etcd3 } = require("etcd3");
const { noop } = require("cockatiel"); // a dependency of etcd3
const [, , endpoints, seconds] = process.argv;
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

async function main() {
  // By default the client avoids a server for 5 seconds after three failures.
  // This test kills all three within that time, which would leave no server.
  const options = {
    hosts: endpoints.split(","),
    faultHandling: { host: () => noop },
  };
  const writer = new Etcd3(options);
  const reader = new Etcd3(options);
  const seen = [], written = [];
  let lost = 0;
  const watcher = await reader.watch().prefix("js/n").create();
  watcher.on("put", (kv) => seen.push(Number(kv.value)));
  const lease = writer.lease(5);
  lease.on("lost", () => lost++);
  await lease.put("js/lease").value("held");
  for (const end = Date.now() + 1000 * seconds; Date.now() < end; ) {
    const n = written.length + 1;
    await writer.put("js/n").value(n);
    written.push(n);
    if (n >= 100 && (await writer.get("js/stop")) !== null) break;
    await sleep(5);
  }
  for (let i = 0; i < 100 && !seen.includes(written.length); i++)
    await sleep(100);
  const told = new Set(seen);
  console.log(JSON.stringify({
    writes: written.length,
    missed: written.filter((n) => !told.has(n)).length,
    ordered: seen.every((n, i) => i === 0 || n >= seen[i - 1]),
    lost,
    lease: await reader.get("js/lease").string(),
  }));
  process.exit(0);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
