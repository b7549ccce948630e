/**
 * A program that uses a cluster without being part of it. The cluster is one node in this very process here; elsewhere `nodes` names some of its
 * machines.
 */
import { CremaNode } from "crema-node";
import { CremaClient } from "crema-node/client";

const node = await CremaNode.open({ preset: "cache", port: 0, maxMemoryBytes: 64 * 2 ** 20 });
const client = await CremaClient.connect({ nodes: [node.clusterAddress] });

await client.put("user:123", "Alice", { ttlMs: 3_600_000 });
console.log("read by the client:", await client.consistentGet("user:123"));
console.log("read by the node:", await node.get("user:123"));
console.log("counted to:", await client.increment("visits", 5));
console.log("members:", node.members().length);

await client.close();
await node.leave();
