import { describe, expect, it } from "vitest";
import type { ClusterMap } from "../../../../src/fleet/cluster/cluster-map.ts";
import { RECOVERY_FACTS, type RecoveryFacts } from "../../../../src/fleet/cluster/recovery/recovery-facts.ts";
import {
  childrenToCome,
  planRecovery,
  removalOf,
} from "../../../../src/fleet/cluster/recovery/recovery-plan.ts";
import { groupId, type NodeId, SYSTEM_GROUP, shardId } from "../../../../src/foundation/base/ids.ts";
import { WireError } from "../../../../src/foundation/encoding/wire-error.ts";
import { idOf, mapOf } from "../example-map.ts";

/** Where a replica's log ends. */
type End = readonly [term: number, index: number];

/** What member `number` says: `ends` by group number; every replica believes in `voters`. */
function facts(
  ends: Readonly<Record<number, End>>,
  voters: readonly number[],
  more: { readonly leads?: readonly number[]; readonly hears?: readonly number[] } = {},
): RecoveryFacts {
  return {
    mapVersion: 1,
    hears: (more.hears ?? []).map(idOf),
    replicas: Object.entries(ends).map(([group, [lastTerm, lastIndex]]) => ({
      group: groupId(Number(group)),
      leads: more.leads?.includes(Number(group)) === true,
      lastIndex,
      lastTerm,
      voters: voters.map(idOf),
      votersOutgoing: [],
    })),
  };
}

function answersOf(
  ...told: readonly (readonly [number, RecoveryFacts])[]
): ReadonlyMap<NodeId, RecoveryFacts> {
  return new Map(told.map(([number, said]) => [idOf(number), said]));
}

/** Five members; one shard and the system group, both wanted on 1, 2 and 3. */
function mapOfFive(): ClusterMap {
  const map = mapOf(5, 1);
  const wanted = [1, 2, 3].map(idOf);
  return { ...map, systemVoters: wanted, shards: [{ founding: wanted, wanted }] };
}

describe("a plan of recovery", () => {
  const map = mapOfFive();

  it("does not count on a voter of a stale configuration whose replica was removed", () => {
    const stale = facts({ 0: [1, 4], 1: [1, 4] }, [1, 2, 3], { leads: [0] });
    const stepsWith = (end: End) =>
      planRecovery(map, answersOf([1, stale], [2, facts({ 1: end }, [])])).steps;
    expect(stepsWith([0, 0])).toEqual([]);
    expect(stepsWith([2, 9])).toMatchObject([
      { group: 1, node: idOf(1), lastIndex: 4, answering: [idOf(1)] },
    ]);
  });

  it("chooses the replica whose last entry is of the latest term, and then the longest log", () => {
    const answers = answersOf(
      [3, facts({ 0: [3, 9], 1: [2, 90] }, [1, 2, 3])],
      [4, facts({ 0: [3, 8], 1: [3, 12] }, [1, 2, 3])],
      [5, facts({ 1: [3, 11] }, [1, 2, 3])],
    );
    const plan = planRecovery(map, answers);
    expect(plan.lost).toEqual([idOf(1), idOf(2)]);
    expect(plan.steps.map(({ group, node, lastIndex }) => [group, node, lastIndex])).toEqual([
      [SYSTEM_GROUP, idOf(3), 9],
      [1, idOf(4), 12],
    ]);
    expect(plan.steps[0]?.answering).toEqual([idOf(3)]);
  });

  it("leaves groups alone that are led, or have a majority that can elect", () => {
    const led = answersOf([3, facts({ 0: [1, 5], 1: [1, 5] }, [1, 2, 3], { leads: [0, 1] })]);
    expect(planRecovery(map, led).steps).toEqual([]);
    const electing = answersOf(
      [2, facts({ 0: [1, 5], 1: [1, 5] }, [1, 2, 3])],
      [3, facts({ 0: [1, 5], 1: [1, 5] }, [1, 2, 3])],
    );
    expect(planRecovery(map, electing)).toMatchObject({ lost: [idOf(1), idOf(4), idOf(5)], steps: [] });
  });

  it("needs a majority of both sets of a joint configuration", () => {
    const [replica] = facts({ 1: [1, 5] }, [3, 4, 5]).replicas;
    if (replica === undefined) throw new Error("there is one");
    const joint = { ...replica, votersOutgoing: [1, 2, 3].map(idOf) };
    const said: RecoveryFacts = { mapVersion: 1, hears: [], replicas: [joint] };
    const system = facts({ 0: [1, 5] }, [1, 2, 3], { leads: [0] });
    const answers = answersOf([3, { ...said, replicas: [joint, ...system.replicas] }], [4, said], [5, said]);
    const [step] = planRecovery(map, answers).steps;
    expect(step?.voters).toEqual([1, 2, 3, 4, 5].map(idOf));
  });

  it("begins a group anew, and says so, when no replica is left or none was ever filled", () => {
    const answers = answersOf([4, facts({}, [])], [5, facts({ 1: [0, 0] }, [])]);
    const plan = planRecovery(map, answers);
    expect(plan.steps.map(({ lastIndex }) => lastIndex)).toEqual([0, 0]);
    expect(new Set(plan.steps.map(({ node }) => node))).toEqual(new Set([idOf(4), idOf(5)]));
    const removal = removalOf(map, plan, answers);
    expect(removal.systemVoters).toEqual([plan.steps[0]?.node]);
    expect(removal.shards).toEqual([{ shard: shardId(0), wanted: [plan.steps[1]?.node] }]);
  });

  it("gives a shard whose wanted replicas are all lost to the voters that live", () => {
    const answers = answersOf(
      [4, facts({ 0: [1, 9], 1: [1, 9] }, [4, 5], { leads: [1] })],
      [5, facts({ 1: [1, 9] }, [4, 5])],
    );
    const plan = planRecovery(map, answers);
    const removal = removalOf(map, plan, answers);
    expect(removal.shards).toEqual([{ shard: shardId(0), wanted: [idOf(4), idOf(5)] }]);
  });

  it("waits while anybody hears of one that did not answer", () => {
    const answers = answersOf([3, facts({ 0: [1, 5] }, [1, 2, 3], { hears: [2, 3] })]);
    expect(planRecovery(map, answers).obstacle).toContain(`still considers node ${idOf(2)}`);
  });
});

it("facts survive the way, and anything else is refused", () => {
  const said = facts({ 0: [3, 9], 7: [2, 90] }, [1, 2, 3], { leads: [7], hears: [1, 5] });
  expect(RECOVERY_FACTS.decode(RECOVERY_FACTS.encode(said))).toEqual(said);
  for (const bad of [
    null,
    [],
    [1, [], [[1, true, 1, 1, [], ["no id"]]]],
    [1, [], [[-1, true, 1, 1, [], []]]],
  ])
    expect(() => RECOVERY_FACTS.decode(bad)).toThrow(WireError);
});

describe("a plan of recovery while the shards double", () => {
  const single = mapOfFive();
  const map: ClusterMap = {
    ...single,
    shardCount: 2,
    foundingShards: 1,
    split: { target: 2, isPaused: false, isDoubling: true },
    shards: [...single.shards, { founding: [], wanted: single.systemVoters }],
  };
  const unsplit = facts({ 0: [1, 5], 1: [1, 40] }, [1, 2, 3]);

  it("leaves a child to the parent that still has its keys", () => {
    const answers = answersOf([4, unsplit]);
    const plan = planRecovery(map, answers);
    expect(plan.steps.map(({ group }) => group)).toEqual([SYSTEM_GROUP, 1]);
    expect(removalOf(map, plan, answers).shards).toEqual([
      { shard: 0, wanted: [idOf(4)] },
      { shard: 1, wanted: [idOf(4)] },
    ]);
  });

  it("leaves all descendants to an ancestor that has missed several doublings, except those of a child that has survived", () => {
    const { split: _, ...ended } = map;
    const later = { ...ended, shardCount: 4, shards: [...map.shards, ...map.shards] };
    const stepsOf = (answers) => planRecovery(later, answers).steps;
    const alone = answersOf([4, unsplit]);
    expect(stepsOf(alone).map(({ group }) => group)).toEqual([SYSTEM_GROUP, 1]);
    expect(childrenToCome(later, alone, stepsOf(alone))).toEqual([2, 3, 4]);
    const child = facts({ 2: [2, 70] }, [1, 2, 5]);
    const replicas = child.replicas.map((each) => ({ ...each, splitCount: 4 }));
    const both = answersOf([4, unsplit], [5, { ...child, replicas }]);
    expect(stepsOf(both).map(({ group, lastIndex }) => [group, lastIndex])).toEqual([
      [SYSTEM_GROUP, 5],
      [1, 40],
      [2, 70],
      [4, 0],
    ]);
    expect(childrenToCome(later, both, stepsOf(both))).toEqual([3]);
  });

  it("restarts a child empty if its parent has split and no replica of it is left", () => {
    const split = { ...unsplit, replicas: unsplit.replicas.map((each) => ({ ...each, splitCount: 2 })) };
    expect(RECOVERY_FACTS.decode(RECOVERY_FACTS.encode(split))).toEqual(split);
    const { steps } = planRecovery(map, answersOf([4, split]));
    expect(steps.at(-1)).toMatchObject({ group: 2, lastIndex: 0 });
  });
});
