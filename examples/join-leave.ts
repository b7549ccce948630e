/**
 * Machines come and go; the data stays. A node joins a running cluster, receives copies of the shards,
 * and goes on alone after the one that founded the cluster has left.
 */
import { setTimeout as delay } from "node:timers/promises";
import { CremaNode } from "crema-node";

const options = { port: 0, gossip: "local", maxMemoryBytes: 64 * 2 ** 20 } as const;
const first = await CremaNode.open({ ...options, preset: "cache", name: "first" });
for (let index = 0; index < 50; index++) await first.put(`key:${index}`, String(index));
console.log("alone:", first.members().length, "member");

let joins = 0;
first.on("member-joined", () => {
  joins++;
});

// All the second needs to know is one machine that already runs.
const seeds = [first.clusterAddress];
const second = await CremaNode.open({ ...options, name: "second", seeds });
await second.waitUntilReady(20_000);
console.log("one cluster:", first.clusterId === second.clusterId, "joins seen:", joins);
console.log("together:", second.members().filter((member) => member.state === "alive").length, "members");

// Asked before a machine is stopped, by a person or by a script.
while ((await first.unsafeToStopReason()) !== null) await delay(100);
console.log("either may be stopped now");

// first.leave() hands everything over and goes; draining it from another node is the same from afar.
await second.drain(first.nodeId);
let found = 0;
for (let index = 0; index < 50; index++) {
  if ((await second.consistentGet(`key:${index}`)) === String(index)) found++;
}
console.log("after the founder left:", found, "of 50 keys");

await first.leave(); // It is on its way already: waits for the end.
await second.leave();
