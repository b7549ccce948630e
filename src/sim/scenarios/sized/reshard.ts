import type { FleetLife } from "../../machine.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const ORDERS_MAX = 10;
const LIMIT_MS = 120_000;

/** Changes the number of shards. Repeats the order if it is refused, which happens while a leadership is being transferred. */
export async function reshard(world: ScenarioWorld, { node }: FleetLife, shards: number): Promise<void> {
  for (let attempts = 1; ; attempts++) {
    const ended = node.resharding.run({ shards }).then(() => null, String);
    await world.settled(ended, `the cluster gets ${shards} shards`, LIMIT_MS);
    const refusal = await ended;
    if (refusal === null) return;
    world.demand(attempts < ORDERS_MAX, "the order to reshard is accepted", () => refusal);
    await world.pass(1_000);
  }
}
