/**
 * How often a cluster asks at an address where its processes are started: often enough that whoever starts there hears of it before it
 * founds anything, and no more often when a thousand ask.
 */
import { describe, expect, test } from "vitest";
import { ClusterProbe, listenMs } from "../../../../src/control/node/joining/cluster-probe.ts";
import type { Address } from "../../../../src/foundation/base/address.ts";
import { bootNonce, clusterId, nodeId } from "../../../../src/foundation/base/ids.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import type { Member, MemberState } from "../../../../src/network/swim/member.ts";
import { VirtualClock } from "../../../../src/sim/virtual-clock.ts";

const OURS = clusterId("00000000000000aa");
const SEED: Address = { host: "10.0.0.1", port: 7946 };
const RESIDENT = nodeId("00000000000000f1");

/** Members that all watch one address, as gossip sees them. */
class Watchers {
  readonly clock = new VirtualClock();
  readonly looks: { readonly atMs: number; readonly for: string }[] = [];
  readonly lookouts: ClusterProbe[];
  resident: Member | undefined;

  constructor(size: number, seed: number, preset: "lan" | "wan" | "local" = "lan") {
    const random = new Random(seed, 0x100);
    this.lookouts = Array.from({ length: size }, (_, index) => {
      const self = nodeId((index + 1).toString(16).padStart(16, "0"));
      return new ClusterProbe({
        self,
        preset,
        clock: this.clock,
        random: random.fork(),
        clusterId: () => OURS,
        gossip: {
          livingCount: size,
          livingAt: () => (this.resident?.state === "dead" ? undefined : this.resident),
          members: () => (this.resident === undefined ? [] : [this.resident]),
          member: () => undefined,
          look: (_address, target) =>
            void this.looks.push({ atMs: this.clock.nowMs(), for: target === self ? "anybody" : target }),
        },
      });
    });
    for (const lookout of this.lookouts) lookout.watch([SEED]);
  }

  /** A member of this cluster lives at the address, or nobody does. */
  resides(state: MemberState | null): void {
    const meta = {
      id: RESIDENT,
      nonce: bootNonce("00000000000000b1"),
      address: SEED,
      respPort: 0,
      httpPort: 0,
      name: "",
      zone: "",
      weight: 1,
      protocolMin: 1,
      protocolMax: 1,
      clusterId: OURS,
      reluctant: false,
    };
    this.resident =
      state === null
        ? undefined
        : { id: RESIDENT, meta, address: SEED, state, incarnation: 1, stateChangedAtMs: 0 };
  }
}

describe("a cluster that watches a seed's address", () => {
  test.each([
    ["lan", 1],
    ["lan", 2],
    ["lan", 3],
    ["lan", 10],
    ["lan", 100],
    ["lan", 1_000],
    ["local", 4],
    ["wan", 4],
  ] as const)(
    "asks there within every moment that a newcomer listens: %s, %i members",
    async (preset, size) => {
      const watchers = new Watchers(size, size, preset);
      const momentMs = listenMs(SEED.port, preset);
      await watchers.clock.runFor(300 * momentMs);
      const times = watchers.looks.map(({ atMs }) => atMs);
      const gaps = times.slice(1).map((atMs, at) => atMs - (times[at] ?? 0));
      expect(Math.max(times[0] ?? 0, ...gaps)).toBeLessThan(momentMs);
      // Three ask five times each within the moment, or a thousand as often together.
      expect(times.length / 300).toBeLessThan(17);
    },
  );

  test("asks on whoever seems to live there, and names the member that did last", async () => {
    const watchers = new Watchers(3, 1);
    await watchers.clock.runFor(1_000);
    expect(new Set(watchers.looks.map((look) => look.for))).toEqual(new Set(["anybody"]));
    for (const state of ["alive", "suspect", null] as const) {
      watchers.resides(state);
      await watchers.clock.runFor(300);
      watchers.looks.length = 0;
      await watchers.clock.runFor(2_000);
      expect(watchers.looks.length).toBeGreaterThan(20);
      expect(new Set(watchers.looks.map((look) => look.for))).toEqual(new Set([RESIDENT]));
    }
  });

  test("names a member that died before the watchers joined", async () => {
    const watchers = new Watchers(3, 2);
    watchers.resides("dead");
    await watchers.clock.runFor(1_000);
    expect(new Set(watchers.looks.map((look) => look.for))).toEqual(new Set([RESIDENT]));
  });

  test("leaves another cluster alone, unless a member of its own lived there", async () => {
    const watchers = new Watchers(3, 4);
    for (const lookout of watchers.lookouts) lookout.foreignAt(SEED);
    await watchers.clock.runFor(1_000);
    watchers.looks.length = 0;
    await watchers.clock.runFor(50_000);
    expect(watchers.looks).toEqual([]);
    watchers.resides("alive");
    await watchers.clock.runFor(1_000);
    watchers.resides(null);
    for (const lookout of watchers.lookouts) lookout.foreignAt(SEED);
    watchers.looks.length = 0;
    await watchers.clock.runFor(1_000);
    expect(watchers.looks.length).toBeGreaterThan(8);
  });
});
