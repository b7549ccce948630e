/** A value takes longer to cross a replica's link than a link may be silent. */
import { shardId } from "../../../foundation/base/ids.ts";
import type { FleetLife } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";

const VALUE_BYTES = 256 * 1_024;
const TRANSFER_MS = 14_000;

export const distantReplica: Scenario = {
  name: "distant-replica",
  meaning: "one value fills the link of a replica for longer than any timeout: it arrives, and is sent once",
  storage: "either",
  shards: [1],
  async run(world) {
    await world.found(3);
    const { lives, network } = world.fleet;
    const replicaOf = ({ node }: FleetLife) => node.shards.group(shardId(0));
    const leader =
      lives.find((life) => replicaOf(life)?.isLeader) ?? world.fail("the shard has a leader", "");
    const distant = world.pick(lives.filter((life) => life !== leader));
    network.limitBandwidth(distant.address, VALUE_BYTES / TRANSFER_MS);
    const value = Uint8Array.from({ length: VALUE_BYTES }, () => world.random.nextBelow(256));
    const written = leader.node.cache.put("large", value);
    await world.settled(written, "the majority stores the value", 1_000);
    await written;
    const commit = replicaOf(leader)?.raft.commit ?? 0;
    const tookMs = await world.until("the value reaches the distant replica", 1.5 * TRANSFER_MS, () =>
      (replicaOf(distant)?.raft.applied ?? 0) >= commit ? null : "it is behind",
    );
    world.measure("arrived after (ms)", tookMs);
    network.heal();
    world.workload.start();
    await world.pass(1_000);
  },
};
