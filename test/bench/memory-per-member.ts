/**
 * What one member of a collection costs in memory, in few large collections and in many small ones.
 *
 *     node test/bench/memory-per-member.ts
 *
 * prints the table of docs/reference/benchmarks.md. When a `redis-server` is found (on the PATH, or where `REDIS_SERVER` says), it
 * holds the same data for comparison.
 */

import { SHARD_COMMANDS } from "../../src/execution/commands/command-table.ts";
import { bootNonce, logIndex, nodeId } from "../../src/foundation/base/ids.ts";
import { CacheMachine } from "../../src/storage/shard/cache-machine.ts";
import { NO_RUNNER } from "../../src/storage/shard/scripts/script-runner.ts";
import { heldBytes } from "./held-bytes.ts";
import { redisMemory } from "./redis-memory.ts";

const MEMBERS = 1_000_000;
const PER_REQUEST = 10;
const PIPELINE = 5_000;

interface Case {
  readonly what: string;
  readonly command: string;
  /** Texts of the member with this number. */
  readonly member: (n: number) => readonly string[];
  /** So many members for each collection, and not one for all. */
  readonly small?: number;
}

const digits = (n: number): string => String(n).padStart(7, "0");

const CASES: readonly Case[] = [
  {
    what: "a hash, 13 and 13 bytes",
    command: "hset",
    member: (n) => [`field:${digits(n)}`, `value:${digits(n)}`],
  },
  { what: "a set, 14 bytes", command: "sadd", member: (n) => [`member:${digits(n)}`] },
  { what: "a list, 15 bytes", command: "rpush", member: (n) => [`element:${digits(n)}`] },
  { what: "a sorted set, 14 bytes", command: "zadd", member: (n) => [String(n), `member:${digits(n)}`] },
  ...[10, 100].flatMap(smallOf),
];

function smallOf(small: number): readonly Case[] {
  const place = (n: number): string => String(n % small).padStart(String(small - 1).length, "0");
  const bytes = (name: string): number => name.length + place(0).length;
  return [
    {
      what: `hashes of ${small}, ${bytes("field")} and ${bytes("value:")} bytes`,
      command: "hset",
      member: (n) => [`field${place(n)}`, `value:${place(n)}`],
      small,
    },
    {
      what: `sets of ${small}, ${bytes("member:")} bytes`,
      command: "sadd",
      member: (n) => [`member:${place(n)}`],
      small,
    },
    {
      what: `lists of ${small}, ${bytes("element:")} bytes`,
      command: "rpush",
      member: (n) => [`element:${place(n)}`],
      small,
    },
    {
      what: `sorted sets of ${small}, ${bytes("member:")} bytes`,
      command: "zadd",
      member: (n) => [String(n % small), `member:${place(n)}`],
      small,
    },
  ];
}

function requestOf({ command, member, small }: Case, at: number): readonly string[] {
  const members = Array.from({ length: PER_REQUEST }, (_, more) => member(at * PER_REQUEST + more));
  const key = small === undefined ? "key" : `key:${Math.floor((at * PER_REQUEST) / small)}`;
  return [command, key, ...members.flat()];
}

/** Bytes for each member, and as limits count them. */
function measure(what: Case): { readonly bytes: number; readonly accounted: number } {
  const before = heldBytes();
  const machine = new CacheMachine({ changeHistoryMax: 1 }, null, NO_RUNNER, SHARD_COMMANDS);
  const opening = {
    type: "open-session",
    node: nodeId("00000000000000aa"),
    boot: bootNonce("00000000000000bb"),
  } as const;
  const outside = { session: 0, sequence: 0, lowWater: 0, command: opening };
  const session = Number(machine.apply(logIndex(1), 0, [outside])[0]);
  for (let at = 0; at < MEMBERS / PER_REQUEST; at++) {
    const command = { type: "call", args: requestOf(what, at) } as const;
    machine.apply(logIndex(at + 2), 0, [{ session, sequence: at + 1, lowWater: at + 1, command }]);
  }
  return { bytes: (heldBytes() - before) / MEMBERS, accounted: machine.accountedBytes / MEMBERS };
}

async function measureRedis(what: Case): Promise<number | null> {
  const held = await redisMemory(async (client) => {
    for (let first = 0; first < MEMBERS / PER_REQUEST; first += PIPELINE) {
      const answers = Array.from({ length: PIPELINE }, (_, more) => {
        const [name = "", ...args] = requestOf(what, first + more);
        return client.send(name, ...args);
      });
      await Promise.all(answers);
    }
  });
  return held === null ? null : held.bytes / MEMBERS;
}

const lines = [
  "| members | bytes | accounted | redis-server | ratio |",
  "| --- | ---: | ---: | ---: | ---: |",
];
for (const each of CASES) {
  const { bytes, accounted } = measure(each);
  const redis = await measureRedis(each);
  const compared = redis === null ? " | |" : ` ${redis.toFixed(0)} | ${(bytes / redis).toFixed(2)} |`;
  lines.push(`| ${each.what} | ${bytes.toFixed(0)} | ${accounted.toFixed(0)} |${compared}`);
}
console.log(lines.join("\n"));
