// @tier main-timing
import { expect, test } from "vitest";
import { SHARD_COMMANDS } from "../../../../src/execution/commands/command-table.ts";
import { Random } from "../../../../src/foundation/base/random.ts";
import { ExpiredFirst } from "../../../../src/storage/shard/cache-machine.ts";
import { Hash } from "../../../../src/storage/store/collections/hash.ts";
import { KeyEventNames } from "../../../../src/streams/changes/keyspace-events.ts";
import { drained, outside, restored } from "../../../storage/shard/shard-driver.ts";
import { watchMachine } from "../../../support/watch-machine.ts";
import { CallDriver, linesOf, played } from "../call-driver.ts";

const EPOCH_MS = 1_800_000_000_000;

const upgraded = () => new CallDriver().upgrade(EPOCH_MS);
const names = (count: number, prefix = "f") => Array.from({ length: count }, (_, at) => `${prefix}${at}`);

function setExpiring(shard: CallDriver, key: string, fields: readonly string[], ttlMs: number): void {
  const pairs = fields.flatMap((field) => [field, "v"]);
  expect(shard.callWith(["HSETEX", key, "PX", `${ttlMs}`, "FIELDS", `${fields.length}`, ...pairs])).toBe(1);
}

/** Commits an entry that removes nothing. */
function advance(shard: CallDriver, ms: number): void {
  shard.nowMs += ms;
  shard.entry([]);
}

function sweep(shard: CallDriver): void {
  const items = shard.machine.dueExpiries(shard.nowMs, 1_000);
  shard.entry([outside({ type: "remove-expired", items })]);
}

function storedHash(shard: CallDriver, key: string): Hash {
  const records = drained(shard.machine.beginWholeSnapshot()).flatMap((chunk) => chunk.records);
  return records.find((record) => record.type === "entry" && record.key === key).value;
}

test("the commands reply as Redis 8 does", () => {
  const transcript = `
    HSET h a 1 b 2 c 3 = 3
    HEXPIRE h 100 FIELDS 2 a x = [1 -2]
    HEXPIRE h 50 NX FIELDS 2 a b = [0 1]
    HEXPIRE h 70 FIELDS 3 a b c GT = [0 1 0]
    HEXPIRE h 80 LT FIELDS 3 a b c = [1 0 1]
    HPERSIST h FIELDS 3 c c x = [1 -1 -2]
    HPEXPIRE h 1500 XX FIELDS 2 a c = [1 0]
    HTTL h FIELDS 4 a b c x = [2 70 -1 -2]
    HPTTL h FIELDS 1 a = [1500]
    HPEXPIRETIME h FIELDS 1 a = [1800000002500]
    HPEXPIREAT h 4000000000001 FIELDS 1 a = [1]
    HEXPIRETIME h FIELDS 2 a c = [4000000001 -1]
    HINCRBY h a 1 = 2
    HINCRBYFLOAT h a 0.5 = "2.5"
    HSETEX h KEEPTTL FIELDS 2 a 5 d 6 = 1
    HEXPIRETIME h FIELDS 2 a d = [4000000001 -1]
    HSET h a 7 = 0
    HSETEX h FIELDS 1 b 8 = 1
    HTTL h FIELDS 2 a b = [-1 -1]
    HSETEX h FNX EX 9 FIELDS 2 n 1 a 1 = 0
    HSETEX h FXX EX 9 FIELDS 2 a 1 n 1 = 0
    HSETEX h FXX EX 9 FIELDS 1 a 1 = 1
    HGETEX h EX 20 FIELDS 2 b x = ["8" nil]
    HGETEX h PERSIST FIELDS 1 a = ["1"]
    HTTL h FIELDS 2 a b = [-1 20]
    HGETEX h PXAT 1 FIELDS 2 b b = ["8" nil]
    HEXPIREAT h 1 FIELDS 4 a c d a = [2 2 2 -2]
    HTTL h FIELDS 1 a = [-2]
    HSETEX h EX 0 FIELDS 1 a 1 = 1
    HSETEX h FXX FIELDS 1 a 1 = 0
    HLEN h = 0
    HEXPIRE h -1 FIELDS 1 a = ERR invalid expire time, must be >= 0
    HPEXPIREAT h 70368744177664 FIELDS 1 a = ERR invalid expire time in 'hpexpireat' command
    HEXPIRE h 1 NX XX FIELDS 1 a = ERR Multiple condition flags specified
    HEXPIRE h 1 FIELDS 0 a = ERR Parameter \`numFields\` should be greater than 0
    HEXPIRE h 1 FIELDS 2 a = ERR wrong number of arguments
    HEXPIRE h 1 FIELDS 1 a b = ERR unknown argument: b
    HGETEX h EX 1 PERSIST FIELDS 1 a = ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified
    HSETEX h FNX FXX FIELDS 1 a 1 = ERR Only one of FXX or FNX arguments can be specified
    SADD s a = 1
    HTTL s FIELDS 1 a = wrong-type
    HEXPIRE s 1 FIELDS 1 a = wrong-type`;
  expect(played(transcript, upgraded())).toEqual(linesOf(transcript));
});

test.each([3, 3_000])("every read hides %i expired fields before they are removed", (count) => {
  const shard = upgraded();
  setExpiring(shard, "h", names(count), 10);
  setExpiring(shard, "gone", names(count), 10);
  shard.call("HSET h kept 1");
  shard.call("RPUSH list h");
  advance(shard, 10);
  const transcript = `
    HGET h f0 = nil
    HMGET h f1 kept = [nil "1"]
    HEXISTS h f0 = 0
    HSTRLEN h f0 = 0
    HLEN h = 1
    HGETALL h = ["kept" "1"]
    HVALS h = ["1"]
    HRANDFIELD h = "kept"
    HRANDFIELD h -2 WITHVALUES = ["kept" "1" "kept" "1"]
    HSCAN h 0 COUNT 10000 NOVALUES = ["0" ["kept"]]
    HTTL h FIELDS 1 f0 = [-2]
    SORT_RO list BY nosort GET *->f0 GET *->kept = [nil "1"]
    DUMP gone = nil`;
  const { revision } = shard.machine;
  expect(played(transcript, shard)).toEqual(linesOf(transcript));
  expect(shard.machine.query({ type: "exists", keys: ["h", "gone"] }, null)).toBe(1);
  expect(shard.machine.query({ type: "count" }, null)).toBe(2);
  expect(shard.machine.revision).toBe(revision);
  shard.call("HSET plain kept 1");
  expect(shard.call("DUMP h")).toBe(shard.call("DUMP plain"));
});

test("a linearizable read commits an expiry before it shows it, and a local read hides the field", () => {
  const shard = upgraded();
  setExpiring(shard, "h", ["a"], 100);
  shard.call("HSET h b 1");
  shard.call("RPUSH list h");
  const { machine, nowMs } = shard;
  const call = (line: string) => ({ type: "call", args: line.split(" ") }) as const;
  expect(machine.query(call("HPTTL h FIELDS 1 a"), nowMs + 99)).toEqual([1]);
  for (const line of ["HLEN h", "SORT_RO list BY nosort GET *->a"])
    expect(machine.query(call(line), nowMs + 100)).toBeInstanceOf(ExpiredFirst);
  expect(machine.queryAt(call("HKEYS h"), nowMs + 100, null)).toEqual(["b"]);
  expect(machine.query(call("HLEN h"), null)).toBe(2);
});

test("removals and writes are bounded when many fields expire at once", () => {
  const shard = upgraded();
  shard.call("HSET h kept 1");
  setExpiring(shard, "h", names(2_500), 10);
  advance(shard, 10);
  expect(shard.call("HSETNX h f2000 new")).toBe(1);
  expect(shard.call("HINCRBY h f2001 5")).toBe(5);
  expect(shard.call("HDEL h f2002")).toBe(0);
  const before = storedHash(shard, "h").size;
  expect(before).toBeGreaterThan(2_400);
  sweep(shard);
  expect(storedHash(shard, "h").size).toBe(before - 1_000);
  sweep(shard);
  sweep(shard);
  expect(storedHash(shard, "h").size).toBe(3);
  expect(shard.machine.nextExpiryMs()).toBeNull();
});

test.each(["HVALS h", "HSCAN h 0 NOVALUES", "HRANDFIELD h"])(
  "%s is charged for the names of expired fields",
  (line) => {
    const shard = upgraded();
    setExpiring(shard, "h", names(3, "f".repeat(60_000)), 10);
    shard.call("HSET h kept 1");
    shard.nowMs += 10;
    const steps = [{ command: null, query: { type: "call", args: line.split(" ") } }] as const;
    shard.run({ type: "transaction", steps, conditions: [] });
    expect(shard.machine.lastEntrySteps).toBeGreaterThan(30_000);
  },
);

test("a field that has expired fails a transaction that watches its hash", () => {
  const shard = upgraded();
  shard.call("HSET h kept 1");
  setExpiring(shard, "h", names(500), 10);
  const [version] = shard.machine.query({ type: "versions", keys: ["h"] }, null) as number[];
  const transaction = { type: "transaction", steps: [], conditions: [{ key: "h", version }] } as const;
  expect(shard.run(transaction)).toEqual([]);
  advance(shard, 10);
  expect(shard.run(transaction)).toBeNull();
});

test("the events are those of Redis, and the key vanishes with its last field", () => {
  const shard = upgraded();
  const eventNames = new KeyEventNames(SHARD_COMMANDS);
  const published: string[] = [];
  watchMachine(
    shard.machine,
    (change) => void published.push(...eventNames.eventsOf(change)),
    (_, note) => void published.push(note),
  );
  setExpiring(shard, "h", ["a", "b", "c"], 10);
  for (const line of ["HPERSIST h FIELDS 1 b", "HPEXPIRE h 20 FIELDS 1 b", "HEXPIRE h 0 FIELDS 1 c"])
    shard.call(line);
  for (let round = 0; round < 2; round++) {
    shard.nowMs += 10;
    sweep(shard);
  }
  expect(published.join(" ")).toBe("new hset hexpire hpersist hexpire hdel hexpired hexpired del");
  expect(shard.machine.accountedBytes).toBe(0);
});

test("expiries are accounted, and a hash without any is as it was before", () => {
  const shard = upgraded();
  shard.call("HSET h a 1");
  const { accountedBytes } = shard.machine;
  shard.call("HEXPIRE h 5 FIELDS 1 a");
  expect(shard.machine.accountedBytes).toBeGreaterThan(accountedBytes);
  shard.call("HPERSIST h FIELDS 1 a");
  expect(shard.machine.accountedBytes).toBe(accountedBytes);
  expect(storedHash(shard, "h").hasExpiries).toBe(false);
});

test("a step of the wall clock moves no deadline, also when the key is renamed or copied", () => {
  const shard = upgraded();
  setExpiring(shard, "h", ["early"], 100);
  shard.upgrade(EPOCH_MS + 3_600_000);
  setExpiring(shard, "h", ["late"], 200);
  shard.run({ type: "rename", from: "h", to: "g", onlyIfAbsent: false });
  shard.call("COPY g c");
  for (const key of ["g", "c"]) {
    expect(shard.call(`HPTTL ${key} FIELDS 2 early late`)).toEqual([100, 200]);
    expect(shard.call(`HPEXPIRETIME ${key} FIELDS 2 early late`)).toEqual([
      EPOCH_MS + 1_100,
      EPOCH_MS + 3_601_200,
    ]);
  }
  shard.nowMs += 200;
  sweep(shard);
  expect(shard.machine.entryCount).toBe(0);
});

test("a hash that is restored in parts loses no field to those that have expired meanwhile", () => {
  const source = new Hash(1);
  for (const [at, field] of names(2_000).entries()) {
    source.set(field, "v");
    if (at % 4 !== 0) source.expireAt(field, at % 4 === 1 ? EPOCH_MS + 5_000 : EPOCH_MS - 1);
  }
  const shard = upgraded();
  let from = 0;
  for (const value of source.split(2_000)) {
    expect(shard.run({ type: "restore", key: "h", value, from, ttlMs: 0, overwrites: true })).toBeTypeOf(
      "number",
    );
    from += value.size;
    sweep(shard);
  }
  expect(shard.call("HLEN h")).toBe(1_000);
  expect(shard.call("HPTTL h FIELDS 3 f0 f1 f2")).toEqual([-1, 4_000, -2]);
});

test("a hash whose restore was interrupted expires fields again once a client sets an expiry", () => {
  const source = new Hash(1);
  for (const field of names(2_000)) {
    source.set(field, "v");
    source.expireAt(field, EPOCH_MS - 1);
  }
  const [value] = source.split(2_000);
  const shard = upgraded();
  shard.run({ type: "restore", key: "h", value, from: 0, ttlMs: 0, overwrites: true });
  setExpiring(shard, "h", ["new"], 10);
  expect(shard.call("HKEYS h")).toEqual(["new"]);
});

test.each([1, 2, 3])(
  "random commands agree with a model, and snapshots with their source (seed %i)",
  (seed) => {
    const random = new Random(44, seed);
    const shard = upgraded();
    const model = new Map<string, number>();
    const pool = names(seed === 1 ? 12 : 1_500, "field-".repeat(seed * 3));
    for (let step = 0; step < 80; step++) {
      const start = random.nextBelow(pool.length);
      const fields = pool.slice(start, start + 1 + random.nextBelow(pool.length / 2));
      const list = ["FIELDS", `${fields.length}`, ...fields];
      const ttlMs = 1 + random.nextBelow(40);
      const choice = random.nextBelow(7);
      const present = fields.filter((field) => model.has(field));
      if (choice <= 1) {
        setExpiring(shard, "h", fields, ttlMs);
        for (const field of fields) model.set(field, shard.nowMs + ttlMs);
      } else if (choice === 2) {
        const added = shard.callWith(["HSET", "h", ...fields.flatMap((field) => [field, "v"])]);
        expect(added).toBe(fields.length - present.length);
        for (const field of fields) model.set(field, Number.POSITIVE_INFINITY);
      } else if (choice === 3) {
        expect(shard.callWith(["HDEL", "h", ...fields])).toBe(present.length);
        for (const field of fields) model.delete(field);
      } else if (choice === 4) {
        shard.callWith(["HPEXPIRE", "h", `${ttlMs}`, ...list]);
        for (const field of present) model.set(field, shard.nowMs + ttlMs);
      } else if (choice === 5) sweep(shard);
      else shard.upgrade(EPOCH_MS + random.nextBetween(0, 4_000) - 2_000);
      advance(shard, random.nextBelow(12));
      for (const [field, endMs] of model) if (endMs <= shard.nowMs) model.delete(field);
      expect((shard.call("HKEYS h") as string[]).toSorted()).toEqual([...model.keys()].sort());
      const ttlOf = (endMs?: number) =>
        endMs === undefined ? -2 : Number.isFinite(endMs) ? endMs - shard.nowMs : -1;
      expect(shard.callWith(["HPTTL", "h", ...list])).toEqual(fields.map((field) => ttlOf(model.get(field))));
      if (step % 10 !== 0) continue;
      const copy = restored(
        drained(shard.machine.beginSnapshot(step % 20 === 0 ? "blocks" : "entries"), 2 ** 30),
      );
      const facts = (machine: typeof copy) => [
        machine.digest(),
        machine.accountedBytes,
        machine.nextExpiryMs(),
      ];
      expect(facts(copy)).toEqual(facts(shard.machine));
    }
  },
);

test("field expiry is refused in an entry without clock marks", () => {
  expect(new CallDriver().told("HSETEX h EX 9 FIELDS 1 a 1")).toMatch(/^TRYAGAIN/);
});
