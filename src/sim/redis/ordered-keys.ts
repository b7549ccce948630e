/**
 * The order of one connection's requests, as other connections see it. A writer sets a row of keys to the number of its round, from the
 * first key to the last, in one pipeline. These checks hold for every round whose writes have all succeeded:
 * - a reader that goes from the last key to the first never finds a lower number than before, also if it writes other keys in between;
 * - each request of the writer gets its own reply, also where it has waited for such a reader's key lock;
 * - MGET finds the numbers of one moment, which descend, and differ by one at most;
 * - of two connections that each write a key and then read the other's, at least one sees the other's write;
 * - of two connections that each read the other's key and then write their own, at most one does.
 */
import type { Random } from "../../foundation/base/random.ts";
import { type Clock, sleep } from "../../foundation/ports/clock.ts";
import { type Reply, ReplyError } from "../../streams/import/resp/reply-parser.ts";
import { pick } from "../pick.ts";
import { textOf } from "./operation.ts";
import type { Command } from "./redis-model.ts";
import type { RedisConnection } from "./redis-port.ts";

const ORDERED_PREFIX = "redis-ordered:";
const ROUNDS_MAX = 12;
const READS_MAX = 60;
/** A connection sends its first pipeline in waves, and later ones as runs. */
const LENGTHS = [2, 3, 3, 8, 12];

export class OrderedKeys {
  /** Whether one of the keys was evicted. */
  isUnknown = false;
  readonly prefix: string;
  readonly #keys: readonly string[];
  readonly #random: Random;
  readonly #clock: Clock;
  /** All writes of the rounds up to this one have succeeded. */
  #completed = 0;
  #isWriting = true;
  /** Each is a violation if the writes of its `round` succeed. */
  readonly #suspicions: { readonly round: number; readonly details: string }[] = [];

  constructor(id: number, random: Random, clock: Clock) {
    this.prefix = `${ORDERED_PREFIX}${id}:`;
    this.#keys = Array.from({ length: pick(random, LENGTHS) }, (_, at) => `${this.prefix}${at}`);
    this.#random = random;
    this.#clock = clock;
  }

  /** Runs the writer beside the readers, and returns what is wrong, or null. There must be a reader. */
  async run(writer: RedisConnection, readers: readonly RedisConnection[]): Promise<string | null> {
    await Promise.all([this.#write(writer), ...readers.map((reader) => this.#read(reader))]);
    const disorder = this.#suspicions.find(({ round }) => round <= this.#completed)?.details;
    const pair = [writer, readers[0] as RedisConnection];
    const violation = disorder ?? (await this.#cross(pair)) ?? (await this.#crossReadingFirst(pair));
    return this.isUnknown ? null : violation;
  }

  async #write(writer: RedisConnection): Promise<void> {
    const random = this.#random;
    const rounds = random.nextBetween(2, ROUNDS_MAX);
    for (let round = 1; round <= rounds; round++) {
      const hasTransactions = round % 3 === 0;
      const commands = this.#keys.flatMap((key): Command[] => {
        const set = ["SET", key, `${round}`];
        if (hasTransactions && random.nextBelow(4) === 0) return [["MULTI"], set, ["EXEC"]];
        return pick(random, [[set], [set], [["INCR", key]], [set, ["GET", key]]]);
      });
      const replies = await writer.send(commands);
      if (!hasSucceeded(replies, commands)) break;
      const expected = repliesInRound(commands, round);
      if (textOf(replies) !== textOf(expected))
        this.#suspicions.push({ round, details: `${textOf(commands)} returned ${textOf(replies)}` });
      this.#completed = round;
      await sleep(this.#clock, random.nextFloat() * pick(random, [0, 5, 30]));
    }
    this.#isWriting = false;
  }

  async #read(reader: RedisConnection): Promise<void> {
    const backwards = this.#keys.toReversed();
    const way = pick(this.#random, ["GET", "GET", "MGET", "EXISTS"]);
    const writes = this.#random.nextBelow(2) === 0;
    const commands =
      way === "MGET"
        ? [["MGET", ...backwards]]
        : backwards.flatMap((key, at) => [
            [way, key],
            ...(writes && at % 2 === 1 ? [["SET", `${key}:seen`, "1"]] : []),
          ]);
    for (let reads = 0; reads < READS_MAX && this.#isWriting; reads++) {
      const replies = await reader.send(commands);
      if (!hasSucceeded(replies, commands)) return;
      const rounds = replies
        .filter((_, at) => commands[at]?.[0] !== "SET")
        .flat()
        .map(Number);
      const highest = Math.max(...rounds);
      const descends = rounds.some((round, at) => round < (rounds[at - 1] ?? 0));
      if (descends || (way === "MGET" && highest - Math.min(...rounds) > 1)) {
        const details = `${way} of ${backwards.join(", ")} returned ${rounds.join(", ")}; they are written in the opposite order`;
        this.#suspicions.push({ round: highest, details });
      }
      await sleep(this.#clock, this.#random.nextFloat() * 3);
    }
  }

  async #cross(pair: readonly RedisConnection[]): Promise<string | null> {
    const keys = [`${this.prefix}left`, `${this.prefix}right`];
    const missed = await Promise.all(
      pair.map(async (connection, at) => {
        const commands = [
          ["SET", keys[at] as string, "1"],
          ["GET", keys[1 - at] as string],
        ];
        const replies = await connection.send(commands);
        return hasSucceeded(replies, commands) && replies[1] === null;
      }),
    );
    return missed.every(Boolean)
      ? `both writers of ${keys.join(" and ")} have then read the other key as absent`
      : null;
  }

  /** The keys share a shard, because nothing but the log orders a read and a write there. */
  async #crossReadingFirst(pair: readonly RedisConnection[]): Promise<string | null> {
    const keys = ["left", "right"].map((name) => `${this.prefix}{${this.prefix}}${name}`);
    const saw = await Promise.all(
      pair.map(async (connection, at) => {
        const commands = [
          ["GET", keys[1 - at] as string],
          ["SET", keys[at] as string, "1"],
        ];
        const replies = await connection.send(commands);
        return hasSucceeded(replies, commands) && replies[0] !== null;
      }),
    );
    return saw.every(Boolean)
      ? `both writers of ${keys.join(" and ")} had read the other's write before`
      : null;
  }
}

/** Returns the replies that the writer's `commands` must get. */
function repliesInRound(commands: readonly Command[], round: number): Reply[] {
  return commands.map(([name], at) => {
    if (name === "SET") return commands[at - 1]?.[0] === "MULTI" ? "QUEUED" : "OK";
    if (name === "EXEC") return ["OK"];
    return name === "MULTI" ? "OK" : name === "INCR" ? round : `${round}`;
  });
}

function hasSucceeded(replies: readonly Reply[], commands: readonly Command[]): boolean {
  return replies.length === commands.length && !replies.flat().some((reply) => reply instanceof ReplyError);
}
