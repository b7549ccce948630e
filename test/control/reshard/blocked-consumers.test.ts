/** An entry that XREADGROUP has taken cannot be put back, so a blocked call that is ended by mistake leaves it pending and unseen. */
import { expect, test } from "vitest";
import { sleep } from "../../../src/foundation/ports/clock.ts";
import { promisedReply } from "../../../src/requests/contracts/promised-reply.ts";
import { amount } from "../../support/amount.ts";
import { connected } from "../../support/virtual-client.ts";
import { fleet, halved } from "./split-fleet.ts";

const TIMEOUT_MS = 5_000;
const SEEDS = Array.from(
  { length: Number(process.env.CREMA_SPLIT_SEEDS ?? amount(1, 10)) },
  (_, at) => 1 + at,
);

test.each(
  SEEDS.flatMap((seed) => [
    [2, 8, seed],
    [4, 2, seed],
  ]),
)("blocked consumers get every entry while %i shards become %i (seed %i)", async (from, shards, seed) => {
  const { cluster, node, split } = await fleet(seed);
  await split(from);
  const routers = [...cluster.members.map((member) => member.node), await connected(cluster, 9)].map(
    ({ router }) => router,
  );
  const write = (key, ...args) =>
    promisedReply((sink) =>
      node.router.write(node.router.shardOf(key), { type: "call", args, atMs: 1 }, TIMEOUT_MS, sink),
    );
  let isDone = false;
  const consume = async (router, key) => {
    await write(key, "xgroup", "create", key, "group", "0", "mkstream");
    const args = ["xreadgroup", "group", "group", "me", "block", `${TIMEOUT_MS}`, "streams", key, ">"];
    // Half of the consumers time out at once, often before the shard has registered their call.
    const forMs = cluster.random.nextBelow(2) === 0 ? 1 : TIMEOUT_MS;
    const readOnce = () =>
      promisedReply((sink) => router.wait(router.shardOf(key), { args, atMs: 1 }, forMs, TIMEOUT_MS, sink));
    while (!isDone) {
      const read = readOnce();
      await sleep(cluster.clock, cluster.random.nextBelow(8));
      const id = await write(key, "xadd", key, "*", "field", "value");
      expect(JSON.stringify((await read) ?? (await readOnce()))).toContain(`"${id}"`);
    }
  };
  const consuming = Array.from({ length: 32 }, (_, at) =>
    consume(routers[at % routers.length], `stream-${at}`),
  );
  const resharding = (shards < from ? halved(cluster, shards) : node.resharding.run({ shards }, {})).then(
    () => {
      isDone = true;
    },
  );
  await cluster.settle(Promise.all([...consuming, resharding]), 60_000);
});
