/**
 * How much work of many groups one turn of the event loop holds. On this clock work takes time, as on a real one.
 */
import { expect, test } from "vitest";
import { MultiRaft } from "../../../src/consensus/host/multi-raft.ts";
import type { MultiRaftEvents } from "../../../src/consensus/host/multi-raft-events.ts";
import { DEFAULT_HOST_OPTIONS } from "../../../src/consensus/host/options.ts";
import type { StateMachine } from "../../../src/consensus/host/state-machine.ts";
import { VolatileLogStore } from "../../../src/consensus/host/volatile-log-store.ts";
import { resolveRaftOptions } from "../../../src/consensus/raft/options.ts";
import { type GroupId, groupId, nodeId } from "../../../src/foundation/base/ids.ts";
import { Random } from "../../../src/foundation/base/random.ts";
import type { Clock } from "../../../src/foundation/ports/clock.ts";
import { Background } from "../../../src/foundation/scheduler/background.ts";
import { VirtualClock } from "../../../src/sim/virtual-clock.ts";

const SELF = nodeId("1111111111111111");
const GROUPS = 12;
const WORK_MS = 3;
/** Work begins while the slice lasts, so one piece may end behind it. */
const PIECES_PER_TURN_MAX = Math.ceil(DEFAULT_HOST_OPTIONS.applySliceMs / WORK_MS) + 1;

/** Groups that this node alone is a voter of, and leads. `works` is called for each piece of work, with the number of the turn. */
async function leading(works: (turn: number) => void, workMs = WORK_MS) {
  const world = new VirtualClock();
  let spentMs = 0;
  const clock: Clock = {
    nowMs: () => world.nowMs() + spentMs,
    wallMs: () => world.wallMs(),
    setTimer: (delayMs, callback) => world.setTimer(delayMs, callback),
    defer: (callback) => world.defer(callback),
  };
  const work = (): void => {
    spentMs += workMs;
    works(groups.counters.turns);
  };
  const groups = new MultiRaft({
    self: SELF,
    clock,
    background: new Background(clock),
    random: new Random(1, 1),
    store: new VolatileLogStore(),
    transport: {
      channel: () => null,
      awaitWriter: () => {},
      flush: () => {},
      lastHeardMs: () => null,
      ask: () => {},
    },
    raftOptions: resolveRaftOptions(),
    options: DEFAULT_HOST_OPTIONS,
    events: {
      onLeadership: () => {},
      onConfiguration: () => {},
      onGroupFailed: (_group: GroupId, error: unknown) => {
        throw error;
      },
    } as unknown as MultiRaftEvents,
  });
  const machine = (): StateMachine<null> => ({
    timeMs: 0,
    sizeBytes: 0,
    apply: () => {
      work();
      return [null];
    },
    beginSnapshot: () => ({ next: () => null, close: () => {} }),
    beginRestore: () => ({ write: () => {}, finish: () => {}, install: () => {} }),
  });
  const ids = Array.from({ length: GROUPS }, (_, at) => groupId(at + 1));
  const opened = ids.map((id) => groups.open(id, machine(), { voters: [SELF] }));
  groups.start();
  for (const { id, raft } of opened) {
    raft.campaign();
    groups.markDirty(id);
  }
  await world.runFor(100);
  return { world, groups, opened, work };
}

/** The largest number of pieces in one turn. */
function mostInOneTurn(turns: readonly number[]): number {
  return Math.max(...turns.map((turn) => turns.filter((other) => other === turn).length));
}

test("entries of many groups are applied in as many turns as they need", async () => {
  const turns: number[] = [];
  const { world, groups, opened } = await leading((turn) => turns.push(turn));
  for (const group of opened)
    group.submit(Buffer.from("command"), { answered: () => {}, dropped: (why) => expect(why).toBe("") });
  await world.runFor(100);
  expect(turns).toHaveLength(GROUPS);
  expect(mostInOneTurn(turns)).toBeLessThanOrEqual(PIECES_PER_TURN_MAX);
  groups.close();
});

test("reads are answered in as many turns as they need, in the order in which they were asked", async () => {
  const turns: number[] = [];
  const { world, groups, opened, work } = await leading((turn) => turns.push(turn));
  const answered: string[] = [];
  for (const [at, group] of opened.entries()) {
    for (let read = 0; read < 5; read++)
      group.read({
        granted: () => {
          work();
          answered.push(`${at}.${read}`);
        },
        dropped: () => answered.push("lost"),
      });
  }
  await world.runFor(100);
  expect(answered).toHaveLength(5 * GROUPS);
  for (const at of opened.keys())
    expect(answered.filter((read) => read.startsWith(`${at}.`))).toEqual(
      [0, 1, 2, 3, 4].map((read) => `${at}.${read}`),
    );
  expect(mostInOneTurn(turns)).toBeLessThanOrEqual(PIECES_PER_TURN_MAX);
  groups.close();
});

test("a group with much to catch up on does not keep the others waiting, even if it fills every turn", async () => {
  const { world, groups, opened } = await leading(() => {}, DEFAULT_HOST_OPTIONS.applySliceMs + 1);
  const applied: string[] = [];
  const sink = (name: string) => ({
    answered: () => applied.push(name),
    dropped: (why: string) => expect(why).toBe(""),
  });
  const [behind, ...others] = opened;
  for (let entry = 0; entry < 100; entry++) {
    behind?.submit(Buffer.from("old"), sink("old"));
    behind?.beginTurn();
  }
  for (const group of others) group.submit(Buffer.from("new"), sink("new"));
  await world.runFor(100);
  expect(applied).toHaveLength(100 + others.length);
  expect(applied.lastIndexOf("new")).toBeLessThan(3 * GROUPS);
  groups.close();
});

test("an entry that takes long is prepared in many turns, in its order, while other groups go on", async () => {
  const { world, groups, opened, work } = await leading(() => {});
  const told: string[] = [];
  let left = 40;
  const [slow, ...others] = opened;
  if (slow === undefined) throw new Error("there are groups");
  slow.machine.prepare = (_index, data, isTimeUp) => {
    if (Buffer.from(data).toString("latin1").includes("long"))
      while (left > 0 && !isTimeUp()) work() ?? left--;
    return left === 0;
  };
  const sink = (name: string) => ({
    answered: () => told.push(name),
    dropped: (why: string) => expect(why).toBe(""),
  });
  const turnsBefore = groups.counters.turns;
  slow.submit(Buffer.from("long"), sink("long"));
  slow.beginTurn();
  slow.submit(Buffer.from("behind"), sink("behind"));
  for (const group of others) group.submit(Buffer.from("other"), sink("other"));
  slow.read({ granted: () => told.push("read"), dropped: (why) => told.push(why) });
  await world.runFor(100);
  expect(told).toEqual([...others.map(() => "other"), "long", "behind", "read"]);
  expect(groups.counters.turns - turnsBefore).toBeGreaterThan(40 / PIECES_PER_TURN_MAX);
  groups.close();
});

test.each([
  [400, 0],
  [3_000, 3_000],
  [60_000, 10_000],
])(
  "an entry that exceeds its turn by %i ms grants requests %i ms more, and for that long",
  async (overrunMs, graceMs) => {
    const workMs = DEFAULT_HOST_OPTIONS.applySliceMs + overrunMs;
    const { world, groups, opened } = await leading(() => {}, workMs);
    const endMs = world.nowMs() + workMs;
    opened[0]?.submit(Buffer.from("long"), { answered: () => {}, dropped: (why) => expect(why).toBe("") });
    await world.runFor(1);
    expect(groups.graceMs(endMs)).toBe(graceMs);
    expect(groups.graceMs(endMs + graceMs)).toBe(0);
    groups.close();
  },
);
