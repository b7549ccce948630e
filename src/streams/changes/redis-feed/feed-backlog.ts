/**
 * Effects that wait for their reader, and the bytes that he gets: requests of Redis' protocol, each with the number of its database in
 * front of the name. Those that belong together stand between {@link TOGETHER} and {@link TOGETHER_END}.
 */

import { requestText } from "../../../execution/resp/request-text.ts";
import { dumping } from "../../../storage/rdb/dump-payload.ts";
import { lacksPortableDump, streamCommands } from "../../../storage/rdb/stream-commands.ts";
import { DUMP_AT, type Effect } from "../../../storage/shard/effects/effect.ts";
import { Stream } from "../../../storage/store/collections/stream.ts";
import { plainBytesOf } from "../../../storage/store/value-table.ts";

/** Of effects that wait here for one reader. */
export const BACKLOG_BYTES_MAX = 64 * 1024 * 1024;

export const TOGETHER = "(";
export const TOGETHER_END = ")";

/** What an effect and an argument take in memory besides their texts. */
const EFFECT_BYTES = 96;
const ARGUMENT_BYTES = 16;
/** Pieces of a dump that are made for one read: a millisecond each. */
const PIECES_PER_READ = 2;

export class FeedBacklog {
  /** What waits, as it counts against the limit. */
  bytes = 0;
  #waiting: (readonly Effect[])[] = [];
  /** Of those that have stopped waiting; null: all of them are written. */
  #texts: Iterator<string | undefined, void> | null = null;
  /** Written and not read. */
  #text = "";

  get isEmpty(): boolean {
    return this.#waiting.length === 0 && this.#texts === null && this.#text === "";
  }

  add(all: readonly Effect[]): void {
    const effects = all.some(isFieldExpiry) ? all.filter((effect) => !isFieldExpiry(effect)) : all;
    if (effects.length === 0) return;
    this.#waiting.push(effects);
    for (const effect of effects) this.bytes += effectBytes(effect);
  }

  /** The next bytes, cut anywhere; perhaps none while a dump is being made. */
  read(bytesMax: number): string {
    this.#texts ??= this.#write();
    for (let pieces = 0; this.#text.length < bytesMax && pieces < PIECES_PER_READ;) {
      const { done, value } = this.#texts.next();
      if (done === true) {
        this.#texts = null;
        break;
      }
      if (value === undefined) pieces++;
      else this.#text += value;
    }
    const text = this.#text;
    this.#text = text.slice(bytesMax);
    return text.slice(0, bytesMax);
  }

  *#write(): Generator<string | undefined, void, undefined> {
    while (this.#waiting.length > 0) {
      // From the end, so that what is written is let go.
      const groups = this.#waiting.reverse();
      this.#waiting = [];
      for (let effects = groups.pop(); effects !== undefined; effects = groups.pop()) {
        let isTogether = effects.length > 1;
        if (isTogether) yield requestText([TOGETHER]);
        for (const effect of effects) {
          const { database, args, dumped } = effect;
          if (dumped instanceof Stream && (yield* lacksPortableDump(dumped))) {
            if (!isTogether) yield requestText([TOGETHER]);
            isTogether = true;
            for (const command of rebuilding(args, dumped))
              yield requestText([String(database)].concat(command));
            this.bytes -= effectBytes(effect);
            continue;
          }
          const whole =
            dumped === undefined ? args : args.toSpliced(DUMP_AT, 0, yield* dumping(dumped, false));
          this.bytes -= effectBytes(effect);
          yield requestText([String(database)].concat(whole));
        }
        if (isTogether) yield requestText([TOGETHER_END]);
      }
    }
  }
}

/** Replaces the RESTORE of `stream`, whose expiry is absolute. */
function* rebuilding(
  [, key = "", expiresAtMs = "0"]: readonly string[],
  stream: Stream,
): Generator<string[], void> {
  yield ["DEL", key];
  yield* streamCommands(key, stream);
  if (expiresAtMs !== "0") yield ["PEXPIREAT", key, expiresAtMs];
}

/** Redis before 7.4 does not know these commands. A replica is sent HDEL when a field expires. */
function isFieldExpiry({ args }: Effect): boolean {
  return args[0] === "HPEXPIREAT" || args[0] === "HPERSIST";
}

function effectBytes({ args, dumped }: Effect): number {
  let bytes = EFFECT_BYTES + (dumped === undefined ? 0 : plainBytesOf(dumped));
  for (const arg of args) bytes += ARGUMENT_BYTES + arg.length;
  return bytes;
}
