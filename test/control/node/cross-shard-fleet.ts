/** Three nodes in virtual time, with ways to send cross-shard requests. */

import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { ANY_SHARD } from "../../../src/foundation/base/ids.ts";
import type { Reply } from "../../../src/storage/shard/reply.ts";
import { sha1 } from "../../support/script-name.ts";
import { SCRIPT_ORDER } from "../../support/script-order.ts";
import { VirtualCluster } from "../../support/virtual-cluster.ts";

export async function fleet(seed: number, options = {}, copies = 1, ports = {}) {
  const cluster = new VirtualCluster(seed);
  const settings = { shards: 6, replicationFactor: copies, ...options };
  for (const number of [1, 2, 3])
    cluster.start(number, number === 1 ? [] : [1], settings, { store: new VolatileLogStore(), ...ports });
  await cluster.until(
    () => cluster.ready && cluster.settledWith(copies) && new Set(cluster.leaders()).size === 3,
    60_000,
  );
  await cluster.run(5_000);
  const nodes = cluster.members.map(({ node }) => node);
  const { router } = nodes[0];
  // Keys on different shards that the first node does not lead.
  const shards = router.shardMap.ids.filter((shard) => nodes[0].shards.group(shard)?.isLeader !== true);
  const candidates = Array.from({ length: 200 }, (_, at) => `k:${at}`);
  const keys = shards.map((shard) => candidates.find((key) => router.shardOf(key) === shard));
  const send = (command, at = 0, shard = ANY_SHARD) =>
    new Promise<Reply>((reply, fail) => nodes[at].router.write(shard, command, 5_000, { reply, fail }));
  const onKey = (key: string, command, at = 0) => cluster.settle(send(command, at, router.shardOf(key)));
  const call = (...args: string[]) => onKey(args[1], { type: "call", args });
  const script = (source: string, declared: string[], at = 0) => {
    const order = { ...SCRIPT_ORDER, ...router.shardMap.layout, name: sha1(source), keys: declared };
    return send({ type: "run-script", source, order }, at).then((parts) => parts[1] ?? parts);
  };
  const block = (args: string[], forMs = 0) => {
    const waiting = { replies: [], call: null };
    const note = (reply) => waiting.replies.push(reply);
    waiting.call = router.wait(ANY_SHARD, { args, atMs: 1 }, forMs, 5_000, { reply: note, fail: note });
    return waiting;
  };
  return { cluster, nodes, keys, send, onKey, call, script, block };
}

export const members = (count: number, bytes: number) =>
  Array.from({ length: count }, (_, at) => `${at}`.padEnd(bytes, "."));
