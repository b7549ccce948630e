/** Order and concurrency of one connection's requests, without sockets. */
import * as fc from "fast-check";
import { beforeEach, describe, expect, test, vi } from "vitest";
import { VALUE_BYTES_MAX } from "../../../../src/foundation/base/limits.ts";
import type { Client } from "../../../../src/servers/redis/client.ts";
import { COMMAND_SPECS } from "../../../../src/servers/redis/command-specs.ts";
import { CommandTable } from "../../../../src/servers/redis/command-table.ts";
import {
  type RequestHandler,
  RequestQueue,
  type RequestQueueLimits,
} from "../../../../src/servers/redis/pipeline/request-queue.ts";
import { Request } from "../../../../src/servers/redis/request.ts";
import { TurnAllowance } from "../../../../src/servers/redis/turn-allowance.ts";

const table = new CommandTable(COMMAND_SPECS);

class Recorder implements RequestHandler {
  readonly started: Request[] = [];
  readonly delivered: Request[] = [];
  outputFull = false;
  writesInPart = false;
  overflows = 0;
  turnsAsked = 0;
  /** Answers the request within `start`. */
  atOnce: (request: Request) => boolean = () => false;

  start(request: Request): void {
    this.started.push(request);
    if (this.atOnce(request)) request.reply(null);
  }

  deliver(request: Request): void {
    this.delivered.push(request);
  }

  advanceLater(): void {
    this.turnsAsked++;
  }

  overflow(): void {
    this.overflows++;
  }
}

let handler: Recorder;
let queue: RequestQueue;
let allowance: TurnAllowance;

const LIMITS: RequestQueueLimits = {
  runningRequestsMax: 1_000,
  outputHighWaterBytes: 1024 ** 4,
  outputBytesMax: 1024 ** 4,
};

function fresh(limits: Partial<RequestQueueLimits> = {}): void {
  handler = new Recorder();
  allowance = new TurnAllowance();
  queue = new RequestQueue(handler, { ...LIMITS, ...limits }, allowance);
}

function turn(): void {
  allowance.renew(1);
  queue.beginTurn();
}

/** With several shards, keys with different first letters are on different ones. */
const shardMap = { count: 1 };
const CLIENT = {
  transaction: null,
  tracking: null,
  shardApi: { shardOf: (key: string) => key.charCodeAt(0) % shardMap.count, shardMap },
  services: {
    messages: { isFlushed: true },
    scripts: { routes: { hasLeft: () => false }, usesOnlyDeclaredKeys: () => false },
  },
} as unknown as Client;

function push(text: string): Request {
  const args = text.split(" ");
  const entry = table.find(args[0] as string);
  if (entry === undefined) throw new Error(`no command in ${text}`);
  const request = new Request(CLIENT, entry, args, 0, queue);
  // A read that runs again is answered at once.
  request.run = () => request.reply(null);
  queue.push(request);
  return request;
}

function names(requests: readonly Request[]): string[] {
  return requests.map((request) => request.args.join(" "));
}

beforeEach(() => {
  shardMap.count = 1;
  fresh();
});

describe("a line that waited", () => {
  const MGET = `MGET ${Array.from({ length: 9_000 }, (_, at) => `${at}`).join(" ")}`;

  test("starts, and is answered, in as many turns as its requests name keys for", () => {
    const first = push("DBSIZE");
    const waiting = Array.from({ length: 18 }, () => push(MGET));
    first.reply(0);
    expect(handler.started.length).toBe(1 + 9);
    expect(handler.turnsAsked).toBeGreaterThan(0);
    turn();
    expect(handler.started.length).toBe(1 + 18);
    turn();
    handler.outputFull = true;
    for (const request of waiting) request.reply(null);
    handler.outputFull = false;
    queue.advance();
    expect(handler.delivered.length).toBe(1 + 9);
    turn();
    expect(handler.delivered.length).toBe(1 + 18);
    expect(queue.size).toBe(0);
  });
});

describe.for(["BITOP XOR a1 a2 a3", "ZUNIONSTORE a1 1 a2", "SINTERSTORE a1 a2 a3"])(
  "a pipeline of %s",
  (command) => {
    let nowMs = 0;

    /** Answers all running requests after `latencyMs`, until 100 are done. Returns how many ran in each round. */
    function rounds(latencyMs: number): number[] {
      const sizes = [];
      for (let count = 0; count < 100; count++) push(command);
      while (queue.size > 0) {
        const running = handler.started.splice(0);
        sizes.push(running.length);
        nowMs += latencyMs;
        for (const request of running) request.reply(1);
        turn();
      }
      return sizes;
    }

    beforeEach(() => void vi.spyOn(allowance, "turnTimeMs").mockImplementation(() => nowMs));

    test("has ever more in flight while they are fast", () => {
      expect(rounds(1)).toEqual([2, 4, 8, 16, 32, 38]);
    });

    test("has one in flight while they are slow, also after a fast pipeline, so that other clients of the shard get their turn", () => {
      rounds(1);
      expect(rounds(300)).toEqual([2, ...Array(98).fill(1)]);
    });
  },
);

describe("answers", () => {
  test("leave in the order of the requests, whatever order they come in", () => {
    const [first, second, third] = [push("GET a"), push("GET b"), push("GET c")];
    third.reply(null);
    first.reply(null);
    expect(names(handler.delivered)).toEqual(["GET a"]);
    second.reply(null);
    expect(names(handler.delivered)).toEqual(["GET a", "GET b", "GET c"]);
    expect(queue.size).toBe(0);
  });

  test("given at once leave at once", () => {
    handler.atOnce = () => true;
    push("PING");
    push("PING x");
    expect(names(handler.delivered)).toEqual(["PING", "PING x"]);
  });

  test("wait while the output is full", () => {
    handler.atOnce = () => true;
    handler.outputFull = true;
    push("PING 1");
    push("PING 2");
    expect(handler.delivered).toEqual([]);
    handler.outputFull = false;
    queue.advance();
    expect(names(handler.delivered)).toEqual(["PING 1", "PING 2"]);
  });

  test("that must wait remember when they were there, however late they are written", () => {
    const [first, second] = [push("GET a"), push("GET b")];
    second.reply(null);
    handler.outputFull = true;
    first.reply(null);
    const answeredMs = [first.answeredMs, second.answeredMs];
    expect(Math.min(...answeredMs)).toBeGreaterThan(0);
    queue.advance();
    handler.outputFull = false;
    queue.advance();
    expect(handler.delivered.map((request) => request.answeredMs)).toEqual(answeredMs);
  });

  test("that are written let go of the requests behind them, which would else live as long as they do", () => {
    const [first] = [push("GET a"), push("GET b")];
    expect(first.next).not.toBeNull();
    first.reply("x");
    expect(first.next).toBeNull();
  });

  test("given twice count once", () => {
    const request = push("GET a");
    request.reply("x");
    request.reply("y");
    request.refuse("ERR late");
    expect(request.value).toBe("x");
    expect(handler.delivered.length).toBe(1);
  });
});

describe("requests", () => {
  test("on different keys of the only shard run side by side", () => {
    for (const text of ["SET a 1", "SET b 1", "INCR d", "GET c"]) push(text);
    expect(handler.started.length).toBe(4);
  });

  test("on one key run side by side where the door keeps their order", () => {
    for (const text of ["SET a 1", "SET a 2", "GET a", "GET a"]) push(text);
    expect(handler.started.length).toBe(4);
  });

  test("that write a key wait for every earlier read of it", () => {
    const first = push("GET a");
    const second = push("GET a");
    push("SET a 2");
    push("GET b");
    expect(names(handler.started)).toEqual(["GET a", "GET a"]);
    second.reply(null);
    expect(handler.started.length).toBe(2);
    first.reply(null);
    expect(names(handler.started)).toEqual(["GET a", "GET a", "SET a 2", "GET b"]);
  });

  test("of several keys wait for a read of any of them", () => {
    const reading = push("MGET a b c");
    push("DEL x b");
    expect(handler.started.length).toBe(1);
    reading.reply([]);
    expect(handler.started.length).toBe(2);
    fresh();
    const single = push("GET y");
    push("MSET x 1 y 2");
    expect(handler.started.length).toBe(1);
    single.reply(null);
    expect(handler.started.length).toBe(2);
  });

  test.for([
    ["SET a1 1", "SET b 1"],
    ["SET a1 1", "SET a2 1"],
    ["SET a1 1", "GET a2"],
    ["MSET a 1 b 1", "GET c"],
    ["SET z 1", "EVAL x 1 z"],
    ["SMOVE a:1 b m", "SMOVE c:1 d m"],
  ])("wait for each other on several shards, where a key may be locked: %s, %s", (texts) => {
    shardMap.count = 256;
    const [first] = texts.map(push);
    expect(handler.started).toEqual([first]);
    first.reply(null);
    expect(names(handler.started)).toEqual(texts);
  });

  test.for([
    ["GET a", "MGET b c", "HGET d f"],
    ["SMOVE a:1 b m", "SMOVE a:2 c m"],
    ["EVAL x 1 z1", "EVAL y 1 z2"],
  ])("run side by side on several shards where their path keeps the order: %s, %s", (texts) => {
    shardMap.count = 256;
    for (const text of texts) push(text);
    expect(names(handler.started)).toEqual(texts);
  });

  test("about the whole key space wait for all before, and all after wait for them", () => {
    const before = push("SET a 1");
    const alone = push("DBSIZE");
    push("SET b 1");
    expect(names(handler.started)).toEqual(["SET a 1"]);
    before.reply(1);
    expect(names(handler.started)).toEqual(["SET a 1", "DBSIZE"]);
    alone.reply(1);
    expect(names(handler.started)).toEqual(["SET a 1", "DBSIZE", "SET b 1"]);
  });

  test("do not run more at once than the limit", () => {
    fresh({ runningRequestsMax: 2 });
    const requests = ["GET a", "GET b", "GET c"].map(push);
    expect(handler.started.length).toBe(2);
    requests[1]?.reply(null);
    expect(handler.started.length).toBe(2);
    requests[0]?.reply(null);
    expect(handler.started.length).toBe(3);
  });

  test("that have not started can be dropped", () => {
    fresh({ runningRequestsMax: 2 });
    const requests = ["GET a", "GET b", "GET c", "GET d"].map(push);
    queue.dropWaiting();
    expect(queue.size).toBe(2);
    for (const request of requests) request.reply(null);
    expect(names(handler.delivered)).toEqual(["GET a", "GET b"]);
    push("GET e");
    expect(names(handler.started)).toEqual(["GET a", "GET b", "GET e"]);
  });

  test("dropped before any started leave an empty line", () => {
    fresh();
    const alone = push("DBSIZE");
    push("GET x");
    alone.reply(0);
    queue.dropWaiting();
    expect(queue.size).toBe(1);
  });
});

describe("the memory answers may take", () => {
  test("a new connection asks for few values at once, and for more as they prove small", () => {
    fresh({ outputBytesMax: VALUE_BYTES_MAX * 8 });
    const requests = Array.from({ length: 600 }, (_, n) => push(`GET k${n}`));
    expect(handler.started.length).toBe(8);
    let answered = 0;
    while (answered < 400) requests[answered++]?.reply("small");
    expect(handler.started.length - answered).toBeGreaterThan(50);
  });

  test("large answers bring the number down again", () => {
    fresh({ outputBytesMax: VALUE_BYTES_MAX * 8 });
    const requests = Array.from({ length: 2_000 }, (_, n) => push(`GET k${n}`));
    let answered = 0;
    while (answered < 1_000) requests[answered++]?.reply("small");
    requests[answered++]?.reply("x".repeat(VALUE_BYTES_MAX));
    const running = handler.started.length - answered;
    for (let n = 0; n < running; n++) requests[answered++]?.reply("small");
    expect(handler.started.length - answered).toBeLessThan(running / 2);
  });

  test("answers that nobody reads are an overflow", () => {
    fresh({ outputBytesMax: 1_000 });
    handler.outputFull = true;
    push("GET a").reply("x".repeat(900));
    expect(handler.overflows).toBe(0);
    push("GET b").reply("x".repeat(101));
    expect(handler.overflows).toBe(1);
  });
});

describe("under any schedule", () => {
  const texts = fc.constantFrom(
    "GET a",
    "GET b",
    "SET a 1",
    "SET b 1",
    "MGET a b",
    "MSET a 1 b 2",
    "DBSIZE",
    "PING",
    "FLUSHALL",
  );

  test("all requests are answered once, in order, and no write overtakes a read", async () => {
    await fc.assert(
      fc.property(
        fc.array(texts, { maxLength: 40 }),
        fc.array(fc.nat(), { maxLength: 80 }),
        fc.integer({ min: 1, max: 8 }),
        fc.constantFrom(1, 256),
        (plan, picks, max, count) => {
          shardMap.count = count;
          fresh({ runningRequestsMax: max });
          const requests = plan.map(push);
          for (const pick of [...picks, ...plan.map(() => 0), ...plan.map(() => 0)]) {
            const open = handler.started.filter((request) => !request.settled);
            checkRunning(open);
            open[pick % Math.max(1, open.length)]?.reply(null);
          }
          expect(handler.delivered).toEqual(requests);
          expect(handler.started).toEqual(requests);
          expect(queue.size).toBe(0);
        },
      ),
    );
  });

  function checkRunning(open: readonly Request[]): void {
    const alone = open.filter(({ entry }) => entry.spec.order === "alone");
    if (alone.length > 0) expect(open.length).toBe(1);
    const paths = open.map(({ path }) => path).filter((path) => path !== "none");
    const allowed = shardMap.count === 1 ? /^(log,)*(read,)*$|^exclusive,$/ : /^(read,)*$|^[a-z-]+,$/;
    expect(paths.map((path) => `${path},`).join("")).toMatch(allowed);
  }
});

describe("a read across shards that was retried", () => {
  test("repeats the later reads, before any later write starts", () => {
    shardMap.count = 256;
    const [first, second, unrelated, third] = ["mget a b", "mget b c", "get d", "get c"].map(push);
    const repeated = [];
    for (const request of [second, unrelated, third]) {
      request.run = () => repeated.push(request);
      request.reply("old");
    }
    const write = push("set c 1");
    first.onLateRead();
    first.reply("new");
    for (const request of [second, unrelated]) request.reply("new");
    expect(names(repeated)).toEqual(["mget b c", "get d", "get c"]);
    expect(handler.started).not.toContain(write);
    third.reply("new");
    expect(handler.delivered.map(({ value }) => value)).toEqual(["new", "new", "new", "new"]);
    expect(handler.started).toContain(write);
  });
});

test("a read that a later read of its keys has overtaken on one shard makes that one run again", () => {
  const [first, second] = ["mget a1 a2", "get a2"].map(push);
  second.run = () => second.reply("new");
  second.reply("old");
  first.reply("new");
  expect(handler.delivered.map(({ value }) => value)).toEqual(["new", "new"]);
});
