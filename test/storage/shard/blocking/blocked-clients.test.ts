import { describe, expect, test } from "vitest";
import { bootNonce, logIndex, shardId } from "../../../../src/foundation/base/ids.ts";
import type { LogOp } from "../../../../src/storage/shard/log-op.ts";
import { ErrorReply, type Reply } from "../../../../src/storage/shard/reply.ts";
import { BOOT, drained, faultOf, restored, ShardDriver } from "../shard-driver.ts";

const OTHER = bootNonce("00000000000000cc");

class WaitDriver extends ShardDriver {
  #ticket = 0;

  call(line: string): Reply {
    return this.run({ type: "call", args: line.split(" ") });
  }

  read(line: string): Reply {
    return this.machine.query({ type: "call", args: line.split(" ") }, null) as Reply;
  }

  /** Does the call, and answers the ticket under which it waits. */
  wait(line: string, owner = BOOT): number {
    const ticket = ++this.#ticket;
    const reply = this.run({ type: "wait", owner, ticket, args: line.split(" "), atMs: 5_000 });
    if (reply !== null) throw new Error(`it does not wait: ${String(reply)}`);
    return ticket;
  }

  /** Those that have their answers. */
  news(owner = BOOT): Reply {
    return this.machine.query({ type: "wait-news", owner, oldest: 0, ending: [] }, null) as Reply;
  }

  end(tickets: readonly number[], givesBack = false): Reply {
    return this.run({ type: "end-waits", owner: BOOT, tickets, givesBack });
  }
}

describe("who waits is served by the next write", () => {
  test.each([
    ["blpop list 0", "rpush list a b", ["list", "a"], "lrange list 0 -1", ["b"]],
    ["brpop list 0", "rpush list a b", ["list", "b"], "lrange list 0 -1", ["a"]],
    ["blpop other list 0", "rpush list a", ["list", "a"], "lrange list 0 -1", []],
    [
      "blmpop 0 2 other list left count 2",
      "rpush list a b c",
      ["list", ["a", "b"]],
      "lrange list 0 -1",
      ["c"],
    ],
    ["blmove list to left right 0", "rpush list a", "a", "lrange to 0 -1", ["a"]],
    ["brpoplpush list list 0", "rpush list a b", "b", "lrange list 0 -1", ["b", "a"]],
    ["bzpopmin set 0", "zadd set 2 b 1 a", ["set", "a", 1], "zrange set 0 -1", ["b"]],
    ["bzpopmax set 0", "zadd set 2 b 1 a", ["set", "b", 2], "zrange set 0 -1", ["a"]],
    ["bzmpop 0 1 set max", "zadd set 2 b 1 a", ["set", [["b", 2]]], "zrange set 0 -1", ["a"]],
    [
      "xread block 0 streams stream $",
      "xadd stream 1-1 f v",
      ["stream", [["1-1", ["f", "v"]]]],
      "xlen stream",
      1,
    ],
  ])("%s after %s", (waiting, write, answer, question, left) => {
    const shard = new WaitDriver();
    const ticket = shard.wait(waiting);
    expect(shard.news()).toEqual([]);
    shard.call(write);
    expect(shard.news()).toEqual([ticket]);
    expect(shard.end([ticket])).toEqual([[answer]]);
    expect(shard.machine.query({ type: "call", args: question.split(" ") }, null)).toEqual(left);
    expect(shard.machine.waits.isBusy).toBe(false);
  });

  test("what is there is answered at once", () => {
    const shard = new WaitDriver();
    shard.call("rpush list a");
    expect(shard.run({ type: "wait", owner: BOOT, ticket: 1, args: ["blpop", "list", "0"] })).toEqual([
      "list",
      "a",
    ]);
    expect(shard.machine.waits.isBusy).toBe(false);
  });

  test("the oldest is first, whatever it waits for besides", () => {
    const shard = new WaitDriver();
    const [first, second, third] = [
      shard.wait("blpop x list 0"),
      shard.wait("blpop list 0"),
      shard.wait("brpop list 0"),
    ];
    shard.call("rpush list a b");
    expect(shard.end([first, second, third])).toEqual([[["list", "a"]], [["list", "b"]], null]);
  });

  test("a transaction is over before anybody is served", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blpop list 0");
    const step = (line: string) =>
      ({ command: { type: "call", args: line.split(" ") }, query: null }) as const;
    const steps = [step("rpush list a"), step("lpush list b"), step("llen list")];
    expect(shard.run({ type: "transaction", steps, conditions: [] } as LogOp)).toEqual([1, 2, 2]);
    expect(shard.end([ticket])).toEqual([[["list", "b"]]]);
  });

  test("an element that is taken within its transaction serves nobody", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blpop list 0");
    const steps = ["rpush list a", "lpop list"].map((line) => ({
      command: { type: "call", args: line.split(" ") },
      query: null,
    }));
    shard.run({ type: "transaction", steps, conditions: [] } as LogOp);
    expect(shard.end([ticket])).toEqual([null]);
  });

  test("what one is served may serve the next", () => {
    const shard = new WaitDriver();
    const last = shard.wait("blpop c 0");
    const second = shard.wait("blmove b c left left 0");
    const first = shard.wait("blmove a b left left 0");
    shard.call("rpush a element");
    expect(shard.end([first, second, last])).toEqual([["element"], ["element"], [["c", "element"]]]);
  });

  test("nobody is served what an undecided transaction claims, before it is over", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blmove from to left left 0");
    const id = { shard: shardId(0), session: 7, sequence: 1 };
    const steps = [{ command: { type: "call", args: ["llen", "to"] }, query: null }] as const;
    shard.run({ type: "prepare", id, waits: false, predicts: false, steps, conditions: [] });
    shard.call("rpush from a");
    expect(shard.news()).toEqual([]);
    const copy = restored(drained(shard.machine.beginSnapshot()));
    shard.run({ type: "end", id, commits: false });
    expect(shard.news()).toEqual([ticket]);
    const end = { type: "end", id, commits: false } as const;
    copy.apply(logIndex(copy.appliedIndex + 1), shard.nowMs, [
      { session: shard.session, sequence: 100, lowWater: 1, command: end },
    ]);
    expect(copy.query({ type: "wait-news", owner: BOOT, oldest: 0, ending: [] }, null)).toEqual([ticket]);
  });

  test("a value of another kind serves nobody", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blpop key 0");
    shard.call("sadd key a");
    expect(shard.news()).toEqual([]);
    shard.run({ type: "delete", keys: ["key"] });
    shard.call("rpush key a");
    expect(shard.end([ticket])).toEqual([[["key", "a"]]]);
  });

  test("a renamed list serves who waits for its new name", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blpop new 0");
    shard.call("rpush old a");
    shard.run({ type: "rename", from: "old", to: "new", onlyIfAbsent: false });
    expect(shard.end([ticket])).toEqual([[["new", "a"]]]);
  });
});

describe("groups of a stream", () => {
  test("each entry goes to one consumer, in the order in which they wait", () => {
    const shard = new WaitDriver();
    shard.call("xgroup create stream group $ mkstream");
    const first = shard.wait("xreadgroup group group ann block 0 streams stream >");
    const second = shard.wait("xreadgroup group group bob block 0 streams stream >");
    const { revision } = shard.machine;
    shard.nowMs += 700;
    shard.call("xadd stream 1-1 f v");
    expect(shard.news()).toEqual([first]);
    // The entry, and its delivery: who gets nothing changes nothing.
    expect(shard.machine.revision).toBe(revision + 2);
    shard.call("xadd stream 2-1 f v");
    expect(shard.end([first, second])).toEqual([
      [["stream", [["1-1", ["f", "v"]]]]],
      [["stream", [["2-1", ["f", "v"]]]]],
    ]);
    const pending = shard.run({ type: "call", args: "xpending stream group - + 10".split(" "), atMs: 5_700 });
    expect(pending).toEqual([
      ["1-1", "ann", 0, 1],
      ["2-1", "bob", 0, 1],
    ]);
  });

  test("whoever waits is told that the stream is gone", () => {
    const shard = new WaitDriver();
    shard.call("xgroup create stream group $ mkstream");
    const ticket = shard.wait("xreadgroup group group ann block 0 streams stream >");
    shard.run({ type: "delete", keys: ["stream"] });
    const [[told]] = shard.end([ticket]) as [[Reply]];
    expect(told).toBeInstanceOf(ErrorReply);
    expect(faultOf(told)).toBe("refused");
  });
});

describe("the end of waiting", () => {
  test("who has ended gets nothing, and an unknown ticket is told", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blpop list 0");
    expect(shard.end([ticket])).toEqual([null]);
    shard.call("rpush list a");
    expect(shard.end([ticket])).toEqual([0]);
    expect(shard.machine.query({ type: "wait-news", owner: BOOT, oldest: ticket, ending: [] }, null)).toEqual(
      [ticket],
    );
  });

  test.each([
    ["blpop list 0", "rpush list a b c", "lrange list 0 -1", ["a", "b", "c"]],
    ["brpop list 0", "rpush list a b c", "lrange list 0 -1", ["a", "b", "c"]],
    ["blmpop 0 1 list right count 2", "rpush list a b c", "lrange list 0 -1", ["a", "b", "c"]],
    ["blmpop 0 1 list left count 2", "rpush list a b c", "lrange list 0 -1", ["a", "b", "c"]],
    ["bzpopmin set 0", "zadd set 1.5 a 2 b", "zrange set 0 -1 withscores", ["a", 1.5, "b", 2]],
    [
      "bzmpop 0 1 set max count 5",
      "zadd set 1.5 a inf b",
      "zrange set 0 -1 withscores",
      ["a", 1.5, "b", Infinity],
    ],
  ])("what %s has taken for nobody is put back", (waiting, write, question, all) => {
    const shard = new WaitDriver();
    const tickets = [shard.wait(waiting), shard.wait(waiting)];
    shard.call(write);
    expect(shard.machine.query({ type: "call", args: question.split(" ") }, null)).not.toEqual(all);
    shard.end(tickets, true);
    expect(shard.machine.query({ type: "call", args: question.split(" ") }, null)).toEqual(all);
  });

  test.each([
    ["blmove list to left right 0", ["a", "b"], []],
    ["brpoplpush list to 0", ["a", "b"], []],
    ["blmove list list right left 0", ["a", "b"], ["a", "b"]],
  ])("what %s has moved for nobody is moved back", (waiting, list, to) => {
    const shard = new WaitDriver();
    const ticket = shard.wait(waiting);
    shard.call("rpush list a b");
    shard.end([ticket], true);
    expect(shard.read("lrange list 0 -1")).toEqual(list);
    expect(shard.read(`lrange ${waiting.split(" ")[2]} 0 -1`)).toEqual(to);
  });

  test("what was moved for nobody and taken from there meanwhile is not there twice", () => {
    const shard = new WaitDriver();
    const ticket = shard.wait("blmove list to left left 0");
    shard.call("rpush list a b");
    shard.call("lpop to");
    shard.end([ticket], true);
    expect(shard.read("lrange list 0 -1")).toEqual(["b"]);
    expect(shard.read("lrange to 0 -1")).toEqual([]);
  });

  test("what is put back serves who still waits", () => {
    const shard = new WaitDriver();
    const gone = shard.wait("blpop list 0");
    const next = shard.wait("blpop list 0");
    shard.call("rpush list a");
    shard.end([gone], true);
    expect(shard.end([next])).toEqual([[["list", "a"]]]);
  });

  test("all calls of a dead node end at once, and no others", () => {
    const shard = new WaitDriver();
    shard.wait("blpop list 0");
    shard.wait("blpop other 0");
    const living = shard.wait("blpop list 0", OTHER);
    shard.call("rpush list a");
    shard.run({ type: "drop-waits", owner: BOOT, mayLive: false });
    expect(shard.news()).toEqual([]);
    expect(shard.news(OTHER)).toEqual([living]);
    expect([...shard.machine.waits.owners()]).toEqual([OTHER]);
  });

  test("of a node that may live only those calls end that miss nothing when they begin anew", () => {
    const shard = new WaitDriver();
    shard.call("xgroup create stream group $ mkstream");
    const group = shard.wait("xreadgroup group group ann block 0 streams stream >");
    const answered = shard.wait("xread block 0 streams stream $");
    shard.call("xadd stream 1-1 f v");
    const newest = shard.wait("xread block 0 streams stream $");
    shard.wait("xreadgroup group group ann block 0 streams stream >");
    shard.wait("blpop list 0");
    shard.wait("blpop other 0");
    shard.call("rpush list a");
    expect(shard.run({ type: "drop-waits", owner: BOOT, mayLive: true })).toBe(3);
    expect(shard.machine.waits.records().map(({ ticket }) => ticket)).toEqual([newest, group, answered]);
    expect(shard.read("lrange list 0 -1")).toEqual(["a"]);
  });
});

test("a snapshot holds who waits, in their order, and what they were answered", () => {
  const shard = new WaitDriver();
  const served = shard.wait("blpop list 0");
  const first = shard.wait("blpop list 0");
  shard.wait("blpop list 0");
  shard.call("rpush list a");
  const copy = restored(drained(shard.machine.beginSnapshot()));
  expect(copy.digest()).toBe(shard.machine.digest());
  expect(copy.waits.records()).toEqual(shard.machine.waits.records());
  const push = { type: "call", args: ["rpush", "list", "b"] } as const;
  copy.apply(logIndex(copy.appliedIndex + 1), shard.nowMs, [
    { session: shard.session, sequence: 100, lowWater: 1, command: push },
  ]);
  expect(copy.query({ type: "wait-news", owner: BOOT, oldest: 0, ending: [] }, null)).toEqual([
    served,
    first,
  ]);
  expect(copy.digest()).not.toBe(shard.machine.digest());
});
