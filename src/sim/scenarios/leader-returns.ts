/**
 * A leader hands its shard to another voter and takes it back, while a third node receives nothing and keeps forwarding writes to it.
 * The leader refuses the writes in between and could accept the later ones, ahead of the retries. They must still be applied in order.
 */
import { groupOfShard } from "../../foundation/base/ids.ts";
import type { FleetLife } from "../machine.ts";
import { memberProgram } from "../program.ts";
import type { Scenario } from "./scenario.ts";
import type { ScenarioWorld } from "./scenario-world.ts";

const KEY = "ordered-counter";
const WRITE_EVERY_MS = 2;
const TRANSFER_LIMIT_MS = 3_000;
const WRITES_LIMIT_MS = 10_000;

export const leaderReturns: Scenario = {
  name: "leader-returns",
  meaning: "leadership moves away and back while a node pipelines writes: they are applied in order",
  storage: "either",
  async run(world) {
    const { fleet, view } = world;
    await world.found(3);
    world.workload.start();
    await world.pass(1_000 + world.drawMs(2_000));
    const group = groupOfShard(world.reader().node.router.shardOf(KEY));
    const leader = view.leaderOf(group) ?? world.fail("a healthy shard has a leader", `group ${group}`);
    const [deputy, origin] = world.random.shuffle(fleet.lives.filter((life) => life !== leader));
    if (deputy === undefined || origin === undefined) return world.fail("three nodes run", "fewer do");
    const stopWriting = keepIncrementing(world, origin);
    await world.pass(200);

    for (const sender of [leader, deputy]) fleet.network.partition(sender.address, origin.address, true);
    const cutAtMs = world.nowMs;
    for (const [from, to] of [
      [leader, deputy],
      [deputy, leader],
    ] as const) {
      const term = view.replica(from, group)?.raft.term ?? 0;
      view.replica(from, group)?.raft.transferLeader(to.node.nodeId);
      from.node.groups.markDirty(group);
      await world.until("leadership is transferred", TRANSFER_LIMIT_MS, () =>
        view.leaderOf(group) === to || (view.terms().get(group) ?? 0) > term + 1 ? null : "not yet",
      );
    }
    await world.pass(10 * WRITE_EVERY_MS + world.drawMs(50));
    world.measure("without responses (ms)", world.nowMs - cutAtMs);
    fleet.network.heal();

    const outcomes = stopWriting();
    await world.settled(outcomes, "the pipelined writes are answered", WRITES_LIMIT_MS);
    const counters = await outcomes;
    const misplaced = counters.findIndex((counter, position) => counter !== position + 1);
    world.demand(
      misplaced < 0,
      "the writes of one program to one shard are applied in order",
      () => `increment ${misplaced + 1} of ${counters.length} returned ${counters[misplaced]}`,
    );
    await world.whole("the cluster is healthy again", 15_000);
  },
};

/** Increments without waiting for replies. The returned function stops that and resolves with each result or error. */
function keepIncrementing(world: ScenarioWorld, origin: FleetLife): () => Promise<readonly unknown[]> {
  const { cache } = memberProgram(origin);
  const outcomes: Promise<unknown>[] = [];
  let isStopped = false;
  const increment = (): void => {
    if (isStopped) return;
    outcomes.push(cache.increment(KEY, 1).then(Number, String));
    world.later(WRITE_EVERY_MS, increment);
  };
  increment();
  return () => {
    isStopped = true;
    return Promise.all(outcomes);
  };
}
