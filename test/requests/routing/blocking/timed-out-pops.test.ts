/** Blocking pops that time out while their attempt may still be committed, on whole nodes in virtual time. */
// @tier main-compute
import { expect, test } from "vitest";
import { connectTo } from "../../../support/simulated-redis.ts";
import { VirtualCluster } from "../../../support/virtual-cluster.ts";

const APPLICATIONS = 6;
const FORMS = {
  BRPOP: { push: "RPUSH KEY job", pop: "BRPOP KEYS 2", size: "LLEN" },
  BLMPOP: { push: "RPUSH KEY job", pop: "BLMPOP 2 4 KEYS LEFT COUNT 2", size: "LLEN" },
  BZPOPMIN: { push: "ZADD KEY 1 job", pop: "BZPOPMIN KEYS 2", size: "ZCARD" },
};

async function stalledPops(form, afterSend) {
  const cluster = new VirtualCluster(3);
  const [node, ...others] = [1, 2, 3].map((machine) => cluster.start(machine, [1, 2, 3], { shards: 4 }));
  expect(await cluster.until(() => cluster.ready && cluster.settledWith(3), 60_000)).toBe(true);
  const ask = async (line) => (await cluster.settle(connectTo(cluster, node).ask(line)))[0];
  const workers = Array.from({ length: APPLICATIONS }, (_, app) => ({
    keys: ["critical", "default", "mailers", "low"].map((queue) => `app${app}:${queue}`),
    connection: connectTo(cluster, node),
  }));
  for (const { keys } of workers) await ask(form.push.replace("KEY", keys[0]));
  // Each shard opens its session now, so that the pops are sent at once.
  for (const { keys } of workers) for (const key of keys) await ask(`DEL {${key}}other`);
  await cluster.run(500);
  for (const { clock } of others) clock.pause();
  const replies = workers.map(({ connection, keys }) =>
    connection.ask(form.pop.replace("KEYS", keys.join(" "))),
  );
  await cluster.run(100);
  afterSend(workers);
  await cluster.run(9_000);
  const owed = node.node.router.finishPutBacks(60_000);
  for (const { clock } of others) clock.resume();
  await cluster.settle(owed, 60_000);
  const sizes = [];
  for (const { keys } of workers) sizes.push(await ask(`${form.size} ${keys[0]}`));
  return { replies: (await Promise.all(replies)).flat(), sizes };
}

test.each(Object.keys(FORMS))("%s on several shards puts its element back after a timeout", async (name) => {
  const { replies, sizes } = await stalledPops(FORMS[name], () => {});
  expect(replies.filter((reply) => /^TIMEOUT .* may or may not/.test(reply.message))).not.toEqual([]);
  expect(sizes).toEqual(Array(APPLICATIONS).fill(1));
});

test("a pop on several shards puts its element back if its client has left during an outage", async () => {
  const { sizes } = await stalledPops(FORMS.BRPOP, (workers) => {
    for (const { connection } of workers) connection.reset();
  });
  expect(sizes).toEqual(Array(APPLICATIONS).fill(1));
});
