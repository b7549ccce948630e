import * as fc from "fast-check";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { bootNonce, logIndex } from "../../../../src/foundation/base/ids.ts";
import { LOCK_TABLE_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import { ByteReader } from "../../../../src/foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../../../src/foundation/encoding/byte-writer.ts";
import { unlimitedRules } from "../../../../src/storage/shard/current-entry.ts";
import { GRANT_PAUSE_MS } from "../../../../src/storage/shard/locks/lock-table.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import { decodeSessionOp, encodeSessionOp } from "../../../../src/storage/shard-codec/log-op-codec.ts";
import {
  decodeSnapshotChunk,
  encodeSnapshotChunk,
} from "../../../../src/storage/shard-codec/snapshot-codec.ts";
import { SegmentKeyspace } from "../../../../src/storage/store/engine/segment-keyspace.ts";
import { drained, faultOf, outside, restored, ShardDriver, setCommand } from "../shard-driver.ts";

const OWNERS = ["a", "b", "c"].map((letter) => bootNonce(letter.repeat(16)));
const [A, B] = OWNERS;
const LOCK = "lock:x";
const SEMAPHORE = "{semaphore:x}:";
const LEASE = { condition: "if-absent", ttlMs: 1_000 } as const;
const HOLDER = "1a-2b-3c-4d";

const acquire = (id, more = {}): LogOp => ({
  type: "acquire-lock",
  ...{ owner: A, id, name: LOCK, permits: 1, ttlMs: 10_000, place: 0, waits: true, ...more },
});
const release = (id, owner = A): LogOp => ({ type: "release-lock", owner, id });
const renew = (id, owner = A): LogOp => ({ type: "renew-lock", owner, id });

function states(shard, name = LOCK) {
  const record = shard.machine.locks.records().find((each) => each.name === name);
  return (record?.tickets ?? []).map(({ id, state }) => `${id} ${state}`).join(", ");
}

function sweep(shard, absent = []) {
  shard.run({ type: "sweep-locks", names: shard.machine.locks.due(shard.nowMs), absent });
}

function active() {
  const shard = new ShardDriver();
  shard.run({ type: "begin-token-era", era: 1, wallMs: 1_000_000 });
  return shard;
}

describe("the lock table", () => {
  it("serves readers together, and none before a writer that came earlier", () => {
    const shard = active();
    for (const [at, permits] of [0, 0, 1, 0, 0, 1].entries()) shard.run(acquire(at + 1, { permits }));
    expect(states(shard)).toBe("1 held, 2 held, 3 waiting, 4 waiting, 5 waiting, 6 waiting");
    expect(shard.run(acquire(7, { permits: 0, waits: false }))).toBeNull();
    for (const id of [1, 2]) shard.run(release(id));
    expect(states(shard)).toBe("3 granted, 4 waiting, 5 waiting, 6 waiting");
    shard.run(release(3));
    expect(states(shard)).toBe("4 granted, 5 granted, 6 waiting");
  });

  it("admits readers when the writer before them gives up", () => {
    const shard = active();
    for (const [at, permits] of [0, 1, 0].entries()) shard.run(acquire(at + 1, { permits }));
    expect(shard.run(release(2))).toBe(0);
    expect(states(shard)).toBe("1 held, 3 granted");
  });

  it("only offers the lock to an old waiter, and drops all waiters of an owner that ignores it", () => {
    const shard = active();
    shard.run(acquire(1, { owner: B }));
    for (const id of [2, 3]) shard.run(acquire(id));
    shard.run(acquire(4, { owner: B }));
    shard.nowMs += 1_000;
    shard.run(release(1, B));
    expect(states(shard)).toBe("2 offered, 3 waiting, 4 waiting");
    shard.nowMs += 2_000;
    sweep(shard);
    expect(states(shard)).toBe("4 offered");
    expect(shard.run(renew(2))).toBe(0);
    expect(shard.run(renew(4, B))).toBeGreaterThan(0);
    shard.nowMs += 9_999;
    expect(shard.machine.locks.due(shard.nowMs)).toEqual([]);
  });

  it("keeps the holders of an absent owner, and gives its waiters their places back", () => {
    const shard = active();
    shard.run(acquire(1));
    const [place] = shard.run(acquire(2));
    shard.run(acquire(3, { owner: B }));
    sweep(shard, [A]);
    expect(states(shard)).toBe("1 held, 3 waiting");
    expect(shard.machine.locks.news({ owner: A, afterToken: 0, probe: 2 })).toEqual([[2, 0, 0]]);
    shard.run(acquire(2, { place }));
    expect(states(shard)).toBe("1 held, 2 waiting, 3 waiting");
  });

  it("refuses tickets beyond its size, and still renews and releases", () => {
    const shard = active();
    const named = (id) => acquire(id, { name: `lock:${id}`.padEnd(60_000) });
    let id = 1;
    while (Array.isArray(shard.run(named(id)))) id++;
    expect(id * 60_000).toBeLessThan(LOCK_TABLE_BYTES_MAX + 60_000);
    expect(faultOf(shard.run(named(id)))).toBe("shard-full");
    expect(shard.run(renew(1))).toBeGreaterThan(0);
    expect(shard.run(release(1))).toBe(1);
    expect(shard.run(named(id))).toBeInstanceOf(Array);
  });

  it("does not wait for a transaction that claims the whole shard", () => {
    const shard = active();
    const steps = [{ command: { type: "clear-all" }, query: null }];
    const id = { shard: 1, session: 1, sequence: 1 };
    shard.run({ type: "prepare", id, waits: true, predicts: false, steps, conditions: [] });
    expect(shard.machine.hasTransactions).toBe(true);
    shard.run(acquire(1));
    expect(states(shard)).toBe("1 held");
  });

  it("raises tokens in a new era even if the wall clock is behind, and never beyond safe integers", () => {
    const shard = active();
    const [, before] = shard.run(acquire(1, { permits: 0 }));
    shard.run({ type: "begin-token-era", era: 2, wallMs: 0 });
    expect(shard.run(acquire(2, { permits: 0 }))[1]).toBeGreaterThan(before + 1_000_000);
    shard.run({ type: "begin-token-era", era: 3, wallMs: Number.MAX_SAFE_INTEGER });
    expect(Number.isSafeInteger(shard.run(acquire(3, { permits: 0 }))[1])).toBe(true);
  });

  it("queues requests after a recovery, until former holders have had time to notice", () => {
    const shard = active();
    shard.machine.locks.pauseGrants();
    shard.run(acquire(1));
    expect(shard.machine.locks.takeByKey("lock:other")).toBe(0);
    for (const [passedMs, state] of [
      [GRANT_PAUSE_MS - 1, "1 waiting"],
      [1, "1 offered"],
    ]) {
      shard.nowMs += passedMs;
      sweep(shard);
      sweep(shard);
      expect(states(shard)).toBe(state);
    }
  });

  it.each([
    [3, 0],
    [4, 1],
  ])("at cluster version %i, a recovery begins %i pauses", (version, pauses) => {
    const { machine, nowMs } = active();
    const command = { type: "begin-token-era", era: 2, wallMs: 0 };
    machine.apply(
      machine.appliedIndex + 1,
      nowMs,
      [{ session: 0, sequence: 0, lowWater: 0, command }],
      unlimitedRules(version),
    );
    expect(machine.locks.size).toBe(pauses);
  });

  it("continues versions above those of a backup, and never lowers them", () => {
    const shard = new ShardDriver();
    for (const revision of [500, 20]) shard.run({ type: "raise-counters", revision, wallMs: 1 });
    expect(shard.set("key", "value")).toBe(502);
    expect(shard.changes.map(({ revision }) => revision)).toEqual([501, 502]);
  });
});

describe("key-based holders in old entries", () => {
  it("exclude and are excluded by the table, with tokens in one order", () => {
    const shard = active();
    const first = shard.set(LOCK, HOLDER, LEASE);
    shard.run(acquire(1));
    expect(states(shard)).toBe("1 waiting");
    shard.run({ type: "delete", keys: [LOCK] });
    sweep(shard);
    const second = shard.run(renew(1));
    expect(shard.set(LOCK, HOLDER, LEASE)).toBeNull();
    shard.run(release(1));
    expect(second).toBeGreaterThan(first);
    expect(shard.set(LOCK, HOLDER, LEASE)).toBeGreaterThan(second);
  });

  it("cost a semaphore one look-up per permit only while the shard has such a key", () => {
    const shard = active();
    const request = (id) => acquire(id, { name: SEMAPHORE, permits: 1_000 });
    const lookUps = vi.spyOn(SegmentKeyspace.prototype, "get");
    onTestFinished(() => lookUps.mockRestore());
    const costOf = (id) => {
      const share = shard.machine.entryShareOf(request(id));
      lookUps.mockClear();
      shard.run(request(id));
      return { share, lookUps: lookUps.mock.calls.length };
    };
    const small = shard.machine.entryShareOf(acquire(1, { name: SEMAPHORE, permits: 10 }));
    expect(costOf(1)).toEqual({ share: small, lookUps: 0 });
    shard.set(`${SEMAPHORE}7`, HOLDER, LEASE);
    expect(costOf(2).lookUps).toBe(1_000);
    shard.run({ type: "delete", keys: [`${SEMAPHORE}7`] });
    expect(costOf(3)).toEqual({ share: small, lookUps: 0 });
  });

  it("share the permits of a semaphore", () => {
    const shard = active();
    shard.set(`${SEMAPHORE}1`, HOLDER, LEASE);
    for (const id of [1, 2]) shard.run(acquire(id, { name: SEMAPHORE, permits: 2 }));
    expect(states(shard, SEMAPHORE)).toBe("1 held, 2 waiting");
    expect(shard.set(`${SEMAPHORE}0`, HOLDER, LEASE)).toBeNull();
  });

  it("get their turn while they queue", () => {
    const shard = active();
    shard.run(acquire(1));
    shard.run({ type: "call", args: ["ZADD", `line:{${LOCK}}`, "1", "ticket"] });
    expect(shard.set(LOCK, HOLDER, LEASE)).toBeNull();
    shard.run(acquire(2));
    shard.run(release(1));
    expect(shard.set(LOCK, HOLDER, LEASE)).toBeGreaterThan(0);
    sweep(shard);
    expect(states(shard)).toBe("2 waiting");
  });
});

it("a key that looks like a holder of release 0.2.0 is ordinary data in new entries", () => {
  const shard = active().upgrade();
  for (const key of [LOCK, `${SEMAPHORE}0`]) shard.set(key, HOLDER, LEASE);
  for (const id of [1, 2]) shard.run(acquire(id));
  shard.run(acquire(3, { name: SEMAPHORE }));
  expect([states(shard), states(shard, SEMAPHORE)]).toEqual(["1 held, 2 waiting", "3 held"]);
  shard.run({ type: "delete", keys: [LOCK] });
  expect(shard.set(LOCK, HOLDER, LEASE)).toBe(shard.machine.revision);
  expect(shard.machine.victims.coldest({ bytes: 0, entries: 2 }, 2)).toHaveLength(2);
});

it("a replica restored from a snapshot continues like the original, for any commands", async () => {
  const ticket = { owner: fc.constantFrom(...OWNERS), id: fc.integer({ min: 1, max: 4 }) };
  const named = fc.constantFrom([LOCK, 0], [LOCK, 1], ["lock:y", 1], [SEMAPHORE, 2], [SEMAPHORE, 3]);
  const command = fc.oneof(
    {
      weight: 4,
      arbitrary: fc
        .tuple(fc.record({ ...ticket, waits: fc.boolean(), ttlMs: fc.constantFrom(100, 5_000) }), named)
        .map(([{ id, ...more }, [name, permits]]) => acquire(id, { ...more, name, permits })),
    },
    fc.record({ type: fc.constantFrom("renew-lock", "release-lock"), ...ticket }),
    fc.record({
      type: fc.constant("sweep-locks"),
      names: fc.subarray([LOCK, "lock:y", SEMAPHORE]),
      absent: fc.subarray(OWNERS),
    }),
    fc.constantFrom(setCommand(LOCK, HOLDER, LEASE), setCommand(`line:{${LOCK}}`, "queue")),
  );
  const steps = fc.array(fc.tuple(command, fc.constantFrom(0, 50, 1_500)), { minLength: 20, maxLength: 60 });
  const property = fc.property(steps, fc.nat(19), (commands, cut) => {
    const { machine, session } = active();
    const writer = new ByteWriter(256);
    let [copy, nowMs] = [null, 1_000];
    for (const [at, [given, passedMs]] of commands.entries()) {
      if (at === cut) {
        const recode = (chunk) => {
          encodeSnapshotChunk(writer, chunk);
          return decodeSnapshotChunk(writer.copy());
        };
        copy = restored(drained(machine.beginSnapshot()).map(recode));
      }
      writer.reset();
      encodeSessionOp(writer, { ...outside(given), session, sequence: at + 1, lowWater: at + 1 });
      const sent = decodeSessionOp(new ByteReader(writer.copy()));
      expect(sent.command).toEqual(given);
      nowMs += passedMs;
      const index = logIndex(machine.appliedIndex + 1);
      const replies = machine.apply(index, nowMs, [sent]);
      if (copy !== null) expect(copy.apply(index, nowMs, [sent])).toEqual(replies);
    }
    expect(copy.digest()).toBe(machine.digest());
    expect(copy.locks.due(nowMs).sort()).toEqual(machine.locks.due(nowMs).sort());
  });
  await fc.assert(property, { seed: 43, numRuns: 60 });
});
