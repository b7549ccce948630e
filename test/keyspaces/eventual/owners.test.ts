/** Which members hold what, and how many of them a call waits for. */
import { describe, expect, test } from "vitest";
import { type NodeId, nodeId } from "../../../src/foundation/base/ids.ts";
import { CONSISTENCIES, type Consistency } from "../../../src/keyspaces/eventual/consistency.ts";
import { needsOf } from "../../../src/keyspaces/eventual/needs.ts";
import { BRANCHES, type EventualMember, Owners } from "../../../src/keyspaces/eventual/owners.ts";
import { DEFAULT_SETTINGS, type KeyspaceSettings } from "../../../src/keyspaces/eventual/settings.ts";

function member(number: number, zone = "", isLiving = true): EventualMember {
  return { id: nodeId(number.toString(16).padStart(16, "0")), zone, weight: 1, isLiving };
}

const [A1, A2, B1, B2, C1] = [member(1, "a"), member(2, "a"), member(3, "b"), member(4, "b"), member(5, "c")];
const FLEET = [A1, A2, B1, B2, C1] as const;

function owners(settings: Partial<KeyspaceSettings>, members: readonly EventualMember[] = FLEET): Owners {
  return new Owners(members, A1, { ...DEFAULT_SETTINGS, ...settings });
}

/** Who holds `branch`, whoever looks. */
function holders(all: Owners, branch: number): readonly NodeId[] {
  const { isOwn, others } = all.at(branch);
  return [...(isOwn ? [A1.id] : []), ...others].sort();
}

describe("the replicas of a part of a keyspace", () => {
  test("are where they always were, for all members must agree on it", () => {
    const found = [0, 1, 2, 63].map((branch) =>
      holders(owners({ replicas: 2 }), branch).map((id) => id.at(-1)),
    );
    expect(found).toEqual(GOLDEN);
  });

  test.each([2, 3, 4])("are on as many hosts as there are, with %i replicas", (replicas) => {
    const members = [..."xxxyz"].map((host, at) => ({ ...member(at + 1), host }));
    const all = owners({ replicas }, members);
    for (let branch = 0; branch < BRANCHES; branch++) {
      const hosts = members.filter(({ id }) => holders(all, branch).includes(id)).map(({ host }) => host);
      expect([hosts.length, new Set(hosts).size]).toEqual([replicas, Math.min(3, replicas)]);
    }
  });

  test("are in as many zones as there are", () => {
    const zoneOf = new Map(FLEET.map(({ id, zone }) => [id, zone]));
    for (let branch = 0; branch < BRANCHES; branch++) {
      const zones = holders(owners({ replicas: 3 }), branch).map((id) => zoneOf.get(id));
      expect(new Set(zones).size).toBe(3);
    }
  });

  test("are only in the zones that the keyspace names, unless nobody lives there", () => {
    expect(holders(owners({ zones: ["b"] }), 0)).toEqual([B1.id, B2.id]);
    expect(holders(owners({ zones: ["nowhere"] }), 0)).toHaveLength(FLEET.length);
  });

  test("stay where they are when another member comes, unless it gets them", () => {
    const more = owners({ replicas: 2 }, [...FLEET, member(6, "d")]);
    let moved = 0;
    for (let branch = 0; branch < BRANCHES; branch++) {
      const before = holders(owners({ replicas: 2 }), branch);
      const now = holders(more, branch);
      const added = now.filter((id) => !before.includes(id));
      expect(added.every((id) => id.endsWith("6"))).toBe(true);
      moved += added.length;
    }
    expect(moved).toBeGreaterThan(0);
    expect(moved).toBeLessThan(BRANCHES / 2);
  });

  test("are replaced when a member is held for dead", () => {
    const without = owners({ replicas: 3 }, [A1, A2, { ...B1, isLiving: false }, B2, C1]);
    for (let branch = 0; branch < BRANCHES; branch++) {
      expect(holders(without, branch)).toHaveLength(3);
      expect(holders(without, branch)).not.toContain(B1.id);
    }
  });
});

describe("a call waits", () => {
  /** Others that have to answer, asked from a1 in a fleet of two in zone a, two in b and one in c. */
  const OTHERS: Readonly<Record<Consistency, readonly string[]>> = {
    "one-if-reachable": [],
    none: [],
    one: ["1"],
    two: ["2"],
    three: ["3"],
    quorum: ["2"],
    "local-quorum": ["1 in a"],
    "each-quorum": ["1 in a", "2 in b", "1 in c"],
    all: ["4"],
  };

  test.each(CONSISTENCIES)("with %s for as many as it says", (consistency) => {
    const needs = needsOf(consistency, owners({}).at(0));
    const texts = needs.map(({ count, zone }) => (zone === null ? `${count}` : `${count} in ${zone}`));
    expect(texts).toEqual(OTHERS[consistency]);
  });

  test("for a whole majority where the caller holds no replica", () => {
    const elsewhere = owners({ zones: ["b", "c"] }).at(0);
    expect(elsewhere.isOwn).toBe(false);
    expect(needsOf("quorum", elsewhere)).toEqual([{ count: 2, zone: null }]);
  });
});

/** Of branches 0, 1, 2 and 63: the last digits of the ids. */
const GOLDEN: readonly (readonly string[])[] = [
  ["1", "3"],
  ["4", "5"],
  ["2", "3"],
  ["2", "4"],
];
