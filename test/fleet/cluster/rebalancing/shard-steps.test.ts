import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  type Configuration,
  configurationOf,
  EMPTY_CONFIGURATION,
} from "../../../../src/consensus/raft/configuration.ts";
import type { MemberProgress } from "../../../../src/consensus/raft/status.ts";
import { isPair } from "../../../../src/fleet/cluster/rebalancing/electorate.ts";
import type {
  ShardMemberState,
  ShardSituation,
} from "../../../../src/fleet/cluster/rebalancing/shard-situation.ts";
import { nextShardStep } from "../../../../src/fleet/cluster/rebalancing/shard-steps.ts";
import { logIndex, type NodeId } from "../../../../src/foundation/base/ids.ts";
import { amount } from "../../../support/amount.ts";
import { LAST_INDEX, node, nodes, progressOf, settledConfiguration, VirtualGroup } from "../virtual-group.ts";

const STORIES = amount(500, 3_000);

const [A, B, C, D, E] = nodes("a", "b", "c", "d", "e") as [NodeId, NodeId, NodeId, NodeId, NodeId];

interface Sketch {
  readonly self?: NodeId;
  readonly voters: readonly NodeId[];
  readonly learners?: readonly NodeId[];
  readonly configuration?: Partial<Configuration>;
  readonly wanted: readonly NodeId[];
  readonly states?: readonly (readonly [NodeId, ShardMemberState])[];
  readonly progress?: readonly (readonly [NodeId, Partial<MemberProgress>])[];
  readonly transferee?: NodeId;
}

/** All of A to E live and hold everything, except as said. */
function situation(sketch: Sketch): ShardSituation {
  const { self = A, voters, learners = [], wanted } = sketch;
  const progress = new Map(
    [...voters, ...learners].filter((id) => id !== self).map((id) => [id, progressOf()] as const),
  );
  for (const [id, values] of sketch.progress ?? []) progress.set(id, progressOf(values));
  return {
    self,
    configuration: { ...configurationOf(voters), learners, ...sketch.configuration },
    progress,
    lastIndex: LAST_INDEX,
    commit: LAST_INDEX,
    transferee: sketch.transferee ?? null,
    wanted,
    memberStates: new Map<NodeId, ShardMemberState>([
      ...[A, B, C, D, E].map((id) => [id, "alive"] as const),
      ...(sketch.states ?? []),
    ]),
  };
}

const step = (sketch: Sketch) => nextShardStep(situation(sketch));
const SILENT = { recentActive: false } as const;
const BEHIND = { match: logIndex(1), state: "replicate" } as const;

describe("growing", () => {
  it("adds all missing replicas as learners in one change", () => {
    expect(step({ voters: [A], wanted: [A, B, C] })).toEqual({
      type: "propose",
      change: {
        type: "simple",
        steps: [
          { type: "add-learner", node: B },
          { type: "add-learner", node: C },
        ],
      },
    });
  });

  it("waits while a learner catches up", () => {
    const sketch = { voters: [A], learners: [B, C], wanted: [A, B, C] };
    expect(step({ ...sketch, progress: [[C, BEHIND]] as const })).toMatchObject({
      type: "wait",
      why: `${C} is catching up`,
    });
    // commit is level with lastIndex, so a snapshot under way is told by its state alone
    expect(step({ ...sketch, progress: [[C, { state: "snapshot" }]] as const }).type).toBe("wait");
  });

  it("makes voters of all caught-up learners in one joint change", () => {
    expect(step({ voters: [A], learners: [B, C], wanted: [A, B, C] })).toEqual({
      type: "propose",
      change: {
        type: "joint",
        autoLeave: true,
        steps: [
          { type: "add-voter", node: B },
          { type: "add-voter", node: C },
        ],
      },
    });
  });

  it("promotes the others when one of the new ones died", () => {
    for (const state of ["dead", "removed"] as const) {
      const sketch = { voters: [A], learners: [B, C], wanted: [A, B, C], states: [[C, state]] as const };
      expect(step({ ...sketch, progress: [[C, SILENT]] })).toEqual({
        type: "propose",
        change: { type: "simple", steps: [{ type: "add-voter", node: B }] },
      });
    }
  });

  it("promotes the others when one of the new ones does not answer", () => {
    const sketch = { voters: [A], learners: [B, C], wanted: [A, B, C], progress: [[C, SILENT]] as const };
    expect(step(sketch)).toMatchObject({ change: { steps: [{ type: "add-voter", node: B }] } });
  });

  it("counts a learner that lacks a few entries of a busy log as caught up", () => {
    const sketch = { voters: [A, B], learners: [C], wanted: [A, B, C] };
    expect(step({ ...sketch, progress: [[C, { match: logIndex(LAST_INDEX - 256) }]] }).type).toBe("propose");
    expect(step({ ...sketch, progress: [[C, { match: logIndex(LAST_INDEX - 257) }]] }).type).toBe("wait");
  });

  it("counts a learner that is level with the quorum as caught up, however large the latest burst", () => {
    const busy = situation({
      voters: [A, B],
      learners: [C],
      wanted: [A, B, C],
      progress: [[C, { match: logIndex(500) }]],
    });
    expect(nextShardStep({ ...busy, commit: logIndex(500) }).type).toBe("propose");
    expect(nextShardStep({ ...busy, commit: logIndex(501) }).type).toBe("wait");
  });
});

describe("replacing", () => {
  it("exchanges voters in one joint change, never removing before adding", () => {
    const sketch = { voters: [A, B, C], wanted: [A, B, D], states: [[C, "dead"]] as const };
    expect(step(sketch)).toMatchObject({
      change: { type: "simple", steps: [{ type: "add-learner", node: D }] },
    });
    expect(step({ ...sketch, learners: [D] })).toMatchObject({
      change: {
        type: "joint",
        steps: [
          { type: "add-voter", node: D },
          { type: "remove", node: C },
        ],
      },
    });
  });

  it("keeps a healthy voter while another one is down, and lets the repair go ahead", () => {
    const sketch = { voters: [A, B, C], learners: [D], wanted: [A, B, D] };
    expect(step({ ...sketch, states: [[B, "dead"]] })).toMatchObject({ type: "wait" });
    expect(step({ ...sketch, progress: [[B, SILENT]] })).toMatchObject({ type: "wait" });
    expect(step({ ...sketch, progress: [[B, BEHIND]] })).toMatchObject({ type: "propose" });
    expect(step({ ...sketch, wanted: [A, C, D], states: [[B, "dead"]] })).toMatchObject({ type: "propose" });
  });

  it("keeps an unwanted voter while its replacement is dead", () => {
    const sketch = { voters: [A, B, C], learners: [D], wanted: [A, B, D], states: [[D, "dead"]] as const };
    expect(step(sketch)).toEqual({ type: "none" });
  });

  it("exchanges what it can when one of two replacements is dead, the dead voter first", () => {
    const sketch = {
      voters: [A, B, C],
      learners: [D],
      wanted: [A, D, E],
      states: [
        [E, "dead"],
        [C, "dead"],
      ] as const,
    };
    expect(step(sketch)).toMatchObject({
      change: {
        steps: [
          { type: "add-voter", node: D },
          { type: "remove", node: C },
        ],
      },
    });
  });

  it("removes one surplus voter by a simple change", () => {
    expect(step({ voters: [A, B, C, D], wanted: [A, B, C] })).toEqual({
      type: "propose",
      change: { type: "simple", steps: [{ type: "remove", node: D }] },
    });
  });

  it("does not remove a voter that the remaining ones need for a live majority", () => {
    const sketch = {
      voters: [A, B, C, D, E],
      wanted: [A, B, C, D],
      states: [
        [B, "dead"],
        [C, "dead"],
      ] as const,
      progress: [
        [B, SILENT],
        [C, SILENT],
      ] as const,
    };
    expect(step(sketch)).toEqual({ type: "none" });
    expect(step({ ...sketch, states: [] }).type).toBe("wait");
  });

  it("removes learners that nobody wants", () => {
    expect(step({ voters: [A, B, C], learners: [D], wanted: [A, B, C], states: [[D, "dead"]] })).toEqual({
      type: "propose",
      change: { type: "simple", steps: [{ type: "remove", node: D }] },
    });
  });

  it("hands over before the leader is removed, to who is there or to who has to come first", () => {
    const sketch = { wanted: [B, C, D], learners: [D] };
    expect(step({ ...sketch, voters: [A, B, C] })).toEqual({ type: "transfer", to: B });
    // Were A removed with the same change, the group would be without a leader for an election timeout.
    expect(step({ wanted: [B], learners: [B], voters: [A] })).toMatchObject({
      change: { type: "simple", steps: [{ type: "add-voter", node: B }] },
    });
    expect(step({ wanted: [B], voters: [A, B] })).toEqual({ type: "transfer", to: B });
  });
});

describe("waiting", () => {
  const joint = { votersOutgoing: [A, B], autoLeave: true } as const;

  it("lets a joint configuration that leaves by itself do so", () => {
    expect(step({ voters: [A, B, C], wanted: [A, B, C], configuration: joint }).type).toBe("wait");
  });

  it("leaves a joint configuration that does not leave by itself, once both majorities live", () => {
    const sketch = { voters: [A, B, C], wanted: [A, B, C], configuration: { ...joint, autoLeave: false } };
    expect(step(sketch)).toEqual({ type: "propose", change: { type: "leave-joint" } });
    expect(step({ ...sketch, progress: [[B, SILENT]] }).type).toBe("wait");
  });

  it("does nothing without a live majority", () => {
    const sketch = { voters: [A, B, C], wanted: [A, D, E] };
    const lonely = [
      [B, SILENT],
      [C, SILENT],
    ] as const;
    expect(step({ ...sketch, progress: lonely })).toMatchObject({ type: "wait", why: /majority/ });
    // A group at rest keeps old answers: the word of gossip counts too.
    for (const state of ["suspect", "dead", "removed"] as const) {
      const states = [
        [B, state],
        [C, state],
      ] as const;
      expect(step({ ...sketch, states })).toMatchObject({ type: "wait", why: /majority/ });
    }
  });

  it("does nothing while leadership is handed over", () => {
    expect(step({ voters: [A, B], wanted: [A, B, C], transferee: B }).type).toBe("wait");
  });

  it("does nothing as a leader that is no voter any more", () => {
    expect(step({ voters: [B, C], wanted: [B, C] }).type).toBe("wait");
  });

  it("does nothing when nothing is known to be wanted", () => {
    expect(step({ voters: [A, B], wanted: [] })).toEqual({ type: "none" });
    expect(
      nextShardStep({ ...situation({ voters: [A], wanted: [] }), configuration: EMPTY_CONFIGURATION }).type,
    ).toBe("wait");
  });

  it("waits for a suspected newcomer, which gossip will soon confirm or deny", () => {
    expect(step({ voters: [A], learners: [B], wanted: [A, B, C], states: [[C, "suspect"]] }).type).toBe(
      "wait",
    );
  });

  it("adds no replica on a draining node", () => {
    expect(step({ voters: [A], wanted: [A, B], states: [[B, "draining"]] })).toEqual({ type: "none" });
  });
});

describe("leading", () => {
  it("hands over to the preferred leader once the voters are as wanted", () => {
    expect(step({ voters: [A, B, C], wanted: [B, A, C] })).toEqual({ type: "transfer", to: B });
    expect(step({ voters: [A, B, C], wanted: [A, B, C] })).toEqual({ type: "none" });
    expect(step({ voters: [A, B, C], wanted: [B, A, D] }).type).toBe("propose");
  });

  it("waits until the preferred leader is fit, and not when it is dead or draining", () => {
    const sketch = { voters: [A, B, C], wanted: [B, A, C] };
    expect(step({ ...sketch, progress: [[B, SILENT]] }).type).toBe("wait");
    expect(step({ ...sketch, progress: [[B, BEHIND]] }).type).toBe("wait");
    expect(step({ ...sketch, states: [[B, "suspect"]] }).type).toBe("wait");
    for (const state of ["dead", "draining"] as const) {
      expect(step({ ...sketch, states: [[B, state]] })).toEqual({ type: "none" });
    }
  });

  it("leaves a draining leader at once, even before its replicas are replaced", () => {
    const sketch = {
      voters: [A, B, C],
      learners: [D],
      wanted: [A, C, D],
      states: [[A, "draining"]] as const,
    };
    expect(step({ ...sketch, progress: [[D, BEHIND]] })).toEqual({ type: "transfer", to: C });
    const nobody = [
      [B, BEHIND],
      [C, BEHIND],
    ] as const;
    const behind = situation({
      voters: [A, B, C],
      wanted: [A, B, C],
      states: [[A, "draining"]],
      progress: nobody,
    });
    expect(nextShardStep(behind).type).toBe("wait");
  });
});

/** Which of ten nodes do what. */
const ids = Array.from({ length: 10 }, (_, number) => node(number + 1));
const somewhere = fc.shuffledSubarray(ids, { minLength: 1, maxLength: 7 });
const states = fc.array(
  fc.constantFrom<ShardMemberState>("alive", "alive", "alive", "suspect", "dead", "draining"),
  {
    minLength: ids.length,
    maxLength: ids.length,
  },
);

describe("the way to what is wanted", () => {
  it("is safe at every step and ends there, whatever dies on the way, once the wanted nodes live", async () => {
    let settled = 0;
    await fc.assert(
      fc.property(
        somewhere,
        somewhere,
        fc.array(fc.record({ states, catchingUp: fc.subarray(ids), beats: fc.integer({ min: 1, max: 6 }) }), {
          maxLength: 6,
        }),
        (from, wanted, chapters) => {
          const group = new VirtualGroup(from);
          for (const { states, catchingUp, beats } of chapters) {
            const memberStates = new Map(ids.map((id, at) => [id, states[at] as ShardMemberState]));
            const live = new Set(ids.filter((id) => memberStates.get(id) !== "dead"));
            for (let beat = 0; beat < beats; beat++) {
              group.beat(wanted, { memberStates, live });
              for (const id of catchingUp) if (live.has(id) && hasPart(group, id)) group.catchUp(id);
            }
          }
          const memberStates = new Map(ids.map((id) => [id, "alive" as const]));
          const live = new Set(ids);
          let last: unknown;
          for (let beat = 0; beat < 12; beat++) {
            last = group.beat(wanted, { memberStates, live });
            for (const id of ids) if (hasPart(group, id)) group.catchUp(id);
          }
          expect(last).toEqual({ type: "none" });
          expect(group.configuration).toEqual(settledConfiguration(wanted));
          expect(group.leader).toBe(wanted[0]);
          settled++;
        },
      ),
      { numRuns: STORIES },
    );
    expect(settled).toBe(STORIES);
  });

  it("answers the same when asked twice", async () => {
    await fc.assert(
      fc.property(somewhere, somewhere, states, (from, wanted, states) => {
        const group = new VirtualGroup(from);
        const memberStates = new Map(ids.map((id, at) => [id, states[at] as ShardMemberState]));
        const asked = group.situation(wanted, { memberStates, live: new Set(ids) });
        expect(nextShardStep(asked)).toEqual(nextShardStep(asked));
      }),
    );
  });

  it("needs one change of learners and one of voters, and one more where nobody stays to take over the lead", async () => {
    await fc.assert(
      fc.property(somewhere, somewhere, (from, wanted) => {
        const group = new VirtualGroup(from);
        const world = { memberStates: new Map(ids.map((id) => [id, "alive" as const])), live: new Set(ids) };
        for (let beat = 0; beat < 12; beat++) {
          group.beat(wanted, world);
          for (const id of ids) if (hasPart(group, id)) group.catchUp(id);
        }
        // Of two wanted one votes: where it has to come first, the one that led goes with a change of its own.
        const staysMax = isPair(wanted) && !from.includes(wanted[0] as NodeId) ? 3 : 2;
        const changesMax = from.some((id) => wanted.includes(id)) ? staysMax : 3;
        expect(group.steps.filter(({ type }) => type === "propose").length).toBeLessThanOrEqual(changesMax);
        // Two where the leader has to go and the preferred one has yet to come: each is shorter than an election timeout.
        const transfersMax = from.includes(wanted[0] as NodeId) ? 1 : 2;
        expect(group.steps.filter(({ type }) => type === "transfer").length).toBeLessThanOrEqual(
          transfersMax,
        );
      }),
    );
  });
});

function hasPart({ configuration }: VirtualGroup, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.learners.includes(id);
}

describe("a move between two workers of one machine", () => {
  /** A and E share a machine. */
  const machineOf = (id: NodeId) => (id === E ? A : id);
  const workerStep = (sketch: Sketch) => nextShardStep({ ...situation(sketch), machineOf });
  const changeOf = (...steps: (readonly [string, NodeId])[]) => ({
    change: { steps: steps.map(([type, node]) => ({ type, node })) },
  });

  it("exchanges the two workers, although another voter is dead", () => {
    const sketch = { self: B, voters: [A, B, C], learners: [E], wanted: [B, E, D] };
    const states = [
      [C, "dead"],
      [D, "dead"],
    ] as const;
    expect(workerStep({ ...sketch, states })).toMatchObject(changeOf(["add-voter", E], ["remove", A]));
  });

  it("waits for a successor on another machine instead of adding a second vote", () => {
    const progress = [
      [B, BEHIND],
      [C, BEHIND],
    ] as const;
    const sketch = { voters: [A, B, C], learners: [E], wanted: [E, B, C], progress };
    expect(step(sketch)).toMatchObject(changeOf(["add-voter", E]));
    expect(workerStep(sketch)).toMatchObject({ type: "wait" });
  });

  it("passes the vote of a pair by way of the standby's machine", () => {
    expect(workerStep({ voters: [A], learners: [B], wanted: [E, B] })).toMatchObject(
      changeOf(["add-voter", B]),
    );
    expect(workerStep({ self: B, voters: [B], learners: [A], wanted: [E, B] })).toMatchObject(
      changeOf(["add-learner", E]),
    );
  });

  it("does not shrink two voters to one that has a learner on its own machine", () => {
    const sketch = { voters: [A, B], learners: [D, E], wanted: [E, D] };
    const twoByTwo = (id: NodeId) => (id === D ? B : machineOf(id));
    const next = (more: Partial<Sketch>) =>
      nextShardStep({ ...situation({ ...sketch, ...more }), machineOf: twoByTwo });
    expect(next({})).toMatchObject(changeOf(["add-voter", D], ["remove", B]));
    expect(next({ progress: [[D, BEHIND]] })).toMatchObject({ type: "wait" });
  });

  it("hands over directly where there is no other machine", () => {
    expect(workerStep({ voters: [A], learners: [E], wanted: [E] })).toMatchObject(changeOf(["add-voter", E]));
  });
});

describe("voters that cannot wait for their replacements", () => {
  const copying = {
    voters: [A, B, C],
    learners: [D, E],
    wanted: [A, D, E],
    progress: [
      [D, BEHIND],
      [E, BEHIND],
    ],
  } as const;
  const stepWith = (stateOfC: ShardMemberState, exiting: readonly NodeId[]) =>
    nextShardStep({
      ...situation({
        ...copying,
        states: [
          [B, "draining"],
          [C, stateOfC],
        ],
      }),
      exiting: new Set(exiting),
    });
  const removing = (...removed: NodeId[]) => ({
    change: { steps: removed.map((id) => ({ type: "remove", node: id })) },
  });

  it("are removed, while those that have time keep their votes", () => {
    expect(stepWith("draining", []).type).toBe("wait");
    expect(stepWith("draining", [B])).toMatchObject(removing(B));
    expect(stepWith("draining", [B, C])).toMatchObject(removing(B, C));
  });

  it("take a dead voter with them, but not a suspected one", () => {
    expect(stepWith("dead", [B])).toMatchObject(removing(B, C));
    expect(stepWith("suspect", [B]).type).toBe("wait");
  });

  it("send the last copy to one learner first", () => {
    const last = { voters: [A], wanted: [C, D, E], states: [[A, "draining"]] } as const;
    expect(step(last)).toMatchObject({ change: { steps: [{ type: "add-learner", node: C }] } });
    expect(step({ ...last, learners: [C], progress: [[C, BEHIND]] }).type).toBe("wait");
  });
});
