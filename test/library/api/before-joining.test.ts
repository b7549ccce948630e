/** What the library's calls do on a node that has no cluster map yet. */
import { expect, test } from "vitest";
import { EventualKeyspace } from "../../../src/library/eventual-api/eventual-keyspace.ts";
import { LocalKeyspaces } from "../../../src/library/eventual-api/local-keyspaces.ts";
import { Service } from "../../../src/library/services/service.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";
import { SharedCache } from "./shared-cache.ts";

const keyspaceOf = (node) => new EventualKeyspace("ks", new LocalKeyspaces(() => node));

test.each([
  ["put", (cache) => cache.put("key", "value")],
  ["clear", (cache) => cache.clear()],
  ["a transaction", (cache) => cache.transaction([{ type: "put", key: "key", value: "value" }])],
  ["a hash", (cache) => cache.hash("key").get("field")],
  ["a lock", (cache) => cache.lock("name")],
  ["a read lock", (cache) => cache.tryReadLock("name")],
  ["a rate limit", (cache) => cache.rateLimit("name", { limit: 1, perMs: 1_000 }).take()],
  ["getOrSet", (cache) => cache.getOrSet("key", () => "value")],
  ["invalidateTag", (cache) => cache.invalidateTag("tag")],
  ["publish", (_cache, node) => node.messageApi.publish("news", "text")],
  ["subscribe", (_cache, node) => node.messageApi.subscribe("news", {})],
  ["a service", (_cache, node) => new Service("name", () => node).call("method", null)],
  ["an eventual write", (_cache, node) => keyspaceOf(node).put("key", "value")],
  ["an eventual read", (_cache, node) => keyspaceOf(node).get("key")],
])("%s fails with CREMA_NOT_READY before the node has joined", async (_name, call) => {
  const cluster = new VirtualCluster(3);
  const { node } = cluster.start(2, [1], { shards: 1 });
  await cluster.run(100);
  const attempt = async () => call(new SharedCache(node), node);
  await expect(cluster.settle(attempt())).rejects.toMatchObject({
    code: "CREMA_NOT_READY",
    message: "this node has not joined a cluster yet",
    retryable: true,
  });
});
