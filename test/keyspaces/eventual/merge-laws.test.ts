/** Counters and sets come out the same whatever order their records arrive in, and as often as they do. */
import { describe, expect, test } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { groupKey } from "../../../src/keyspaces/crdt/group-key.ts";
import type { LwwRecord } from "../../../src/keyspaces/crdt/lww-map.ts";
import { Replica } from "../../../src/keyspaces/eventual/replica.ts";
import { countOf } from "../../../src/library/eventual-api/counters.ts";
import { membersOf } from "../../../src/library/eventual-api/sets.ts";
import { writer } from "../crdt/stamps.ts";

const SEEDS = 60;
const STEPS = 40;

/** Replicas that tell each other what they hold only when they are made to. */
class Fleet {
  readonly replicas = [1, 2, 3].map((number) => new Replica(writer(number)));
  readonly random: Random;
  nowMs = 1_000;

  constructor(seed: number) {
    this.random = new Random(seed, 5);
  }

  any(): Replica {
    return this.replicas[this.random.nextBelow(this.replicas.length)] as Replica;
  }

  /** `to` hears of a part of what `from` holds, in any order, some of it twice. */
  tell(from: Replica, to: Replica, id: string, isAll = false): void {
    const records = [...(from.collections.get(id)?.map.records() ?? [])];
    for (let left = records.length * 2; left > 0; left--) {
      const [key, record] = records[this.random.nextBelow(records.length)] ?? [];
      if (key !== undefined && record !== undefined) to.merge({ id, key, record }, this.nowMs);
    }
    if (isAll) for (const [key, record] of records) to.merge({ id, key, record }, this.nowMs);
  }

  /** Everybody hears of everything, in an order of chance. */
  converge(id: string): void {
    for (const from of this.replicas) for (const to of this.replicas) this.tell(from, to, id, true);
    for (const from of this.replicas) for (const to of this.replicas) this.tell(from, to, id, true);
  }
}

function groupIn(replica: Replica, id: string, group: string): ReadonlyMap<string, LwwRecord> {
  const found = new Map<string, LwwRecord>();
  for (const key of replica.collection(id).keysOfGroup(group)) {
    const record = replica.get(id, key);
    if (record !== undefined) found.set(key, record);
  }
  return found;
}

describe("a counter", () => {
  test("has every step that anybody took, once", () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const fleet = new Fleet(seed);
      let sum = 0;
      for (let step = 0; step < STEPS; step++) {
        const replica = fleet.any();
        const by = fleet.random.nextBetween(-5, 9);
        const key = groupKey("hits", replica.clock.writer);
        const total = Number(replica.get("nk", key)?.value ?? 0) + by;
        replica.write("nk", key, String(total), 0, fleet.nowMs++);
        sum += by;
        fleet.tell(fleet.any(), fleet.any(), "nk");
      }
      fleet.converge("nk");
      for (const replica of fleet.replicas)
        expect(countOf(groupIn(replica, "nk", "hits")), `seed ${seed}`).toBe(sum);
    }
  });
});

describe("a set", () => {
  test("is the same everywhere, and has what was added last, or at the same time as it was removed", () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const fleet = new Fleet(seed);
      for (let step = 0; step < STEPS; step++) {
        const replica = fleet.any();
        const member = `m${fleet.random.nextBelow(4)}`;
        if (fleet.random.nextBelow(2) === 0)
          replica.write("sk", groupKey("tags", member + replica.clock.writer), "", 0, fleet.nowMs++);
        else removeFrom(replica, member);
        fleet.tell(fleet.any(), fleet.any(), "sk");
      }
      fleet.converge("sk");
      const [one, ...others] = fleet.replicas.map((replica) =>
        [...membersOf(groupIn(replica, "sk", "tags"))].sort(),
      );
      for (const other of others) expect(other, `seed ${seed}`).toEqual(one);
    }
  });

  test("keeps a member that one adds while another one removes it", () => {
    const fleet = new Fleet(1);
    const [one, other] = fleet.replicas as [Replica, Replica];
    one.write("sk", groupKey("tags", `m${one.clock.writer}`), "", 0, 1_000);
    fleet.tell(one, other, "sk", true);
    one.write("sk", groupKey("tags", `m${one.clock.writer}`), "", 0, 1_001);
    removeFrom(other, "m");
    expect(membersOf(groupIn(other, "sk", "tags"))).toEqual([]);
    fleet.converge("sk");
    for (const replica of fleet.replicas) expect(membersOf(groupIn(replica, "sk", "tags"))).toEqual(["m"]);
    removeFrom(other, "m");
    fleet.converge("sk");
    for (const replica of fleet.replicas) expect(membersOf(groupIn(replica, "sk", "tags"))).toEqual([]);
  });
});

/** As a program would: all that this replica knows of the member. */
function removeFrom(replica: Replica, member: string): void {
  for (const [key, record] of [...(replica.collections.get("sk")?.map.records() ?? [])])
    if (key.startsWith(groupKey("tags", member)))
      replica.merge({ id: "sk", key, record: { ...record, value: null } }, 0);
}
