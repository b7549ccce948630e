import { expect, it, vi } from "vitest";
import { decodeAcceptorState } from "../../../src/fleet/cluster/founding/codec.ts";
import { NodeMemory } from "../../../src/fleet/cluster/node-memory.ts";
import { StoreVersion } from "../../../src/fleet/cluster/store-version.ts";
import { bootNonce } from "../../../src/foundation/base/ids.ts";
import { FORMER_BOOTS_MAX } from "../../../src/foundation/base/limits.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";
import { VirtualDisk } from "../../../src/sim/virtual-disk.ts";
import { VirtualLogStore } from "../../../src/sim/virtual-log-store.ts";
import { CLUSTER, identityOf, idOf, mapOf } from "./example-map.ts";

// A crash may leave any of the records as the last. One that knew its cluster and no map could neither found it nor find it.
it("never writes which cluster a node belongs to without a map of it", () => {
  const clock = new VirtualClock();
  const store = new VirtualLogStore(new VirtualDisk(clock, new Random(1, 1)), clock);
  const saveNode = vi.spyOn(store, "saveNode");
  const self = { nodeId: idOf(1), boot: bootNonce("00000000000000aa") };
  const memory = new NodeMemory(store, self, null, new StoreVersion(null, clock, () => {}));
  void memory.born();
  memory.entered(CLUSTER);
  memory.learned(mapOf(3));
  expect(saveNode.mock.calls.map(([{ clusterId, map }]) => [clusterId, map !== null])).toEqual([
    [null, false],
    [CLUSTER, true],
  ]);
});

it("writes nothing of a newer cluster version before the store says that it needs it, and keeps the order", async () => {
  const clock = new VirtualClock();
  const store = new VirtualLogStore(new VirtualDisk(clock, new Random(1, 1)), clock);
  const written: string[] = [];
  let version = 1;
  let failures = 2;
  const format = {
    get version() {
      return version;
    },
    raise: async (wanted: number) => {
      if (failures-- > 0) throw new Error("no space");
      version = wanted;
      written.push(`format ${wanted}`);
    },
  };
  vi.spyOn(store, "saveNode").mockImplementation(({ map, founding }, done) => {
    const accepted = founding === null ? null : decodeAcceptorState(founding).accepted?.ballot.round;
    written.push(`map ${map?.[0] ?? null}, accepted ${accepted}`);
    done(null);
  });
  const self = { nodeId: idOf(1), boot: bootNonce("00000000000000aa") };
  const complaints: string[] = [];
  const storeVersion = new StoreVersion(format, clock, (message) => complaints.push(message));
  const memory = new NodeMemory(store, self, null, storeVersion);
  const promise = (round: number, clusterVersion: number): Promise<void> => {
    const ballot = { round, nodeId: idOf(1) };
    const value = {
      clusterId: CLUSTER,
      founder: idOf(1),
      voters: [identityOf(1)],
      shardCount: 4,
      replicationFactor: 3,
      clusterVersion,
    };
    return memory.promised({ promised: ballot, accepted: { ballot, value }, decided: null });
  };
  memory.learned(mapOf(3, 4, 3, 1));
  const kept = [promise(1, 2), promise(2, 1)];
  memory.learned(mapOf(3, 4, 3, 2));
  await clock.runFor(5_000);
  await Promise.all(kept);
  expect(written).toEqual([
    "map 1, accepted null",
    "format 2",
    "map 2, accepted null",
    "map 2, accepted 1",
    "map 2, accepted 2",
  ]);
  expect(complaints).toHaveLength(2);
});

it("remembers the life that the map names through more restarts than it remembers lives", () => {
  const clock = new VirtualClock();
  const store = new VirtualLogStore(new VirtualDisk(clock, new Random(1, 1)), clock);
  const saveNode = vi.spyOn(store, "saveNode");
  const map = mapOf(3);
  const [self] = map.members;
  if (self === undefined) throw new Error("the map has members");
  for (let life = 0; life < 2 * FORMER_BOOTS_MAX; life++) {
    const boot = life === 0 ? self.boot : bootNonce(life.toString(16).padStart(16, "0"));
    const past = saveNode.mock.lastCall?.[0] ?? null;
    const memory = new NodeMemory(
      store,
      { nodeId: self.nodeId, boot },
      past,
      new StoreVersion(null, clock, () => {}),
    );
    void memory.born();
    if (life === 0) {
      memory.entered(map.clusterId);
      memory.learned(map);
      continue;
    }
    expect(memory.formerBoots, `life ${life}`).toContain(self.boot);
    expect(memory.formerBoots.length).toBeLessThanOrEqual(FORMER_BOOTS_MAX);
  }
});
