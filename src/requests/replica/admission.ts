/**
 * The admission of one shard's leader, which decides whether a write is proposed now, later or not at all. A write comes later while any
 * source lacks credit for it. Its lane then sends it again, so the leader holds no memory for it. @see docs/decisions/0081-overload.md
 */
import type { CreditSource, DelayCause } from "../../consensus/host/catch-up/credit-source.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import { EFFORT_AT_ONCE_MAX } from "../../storage/shard/execution/incremental.ts";
import { decodeSessionHeader, mayTakeLong, typeOfEncoded } from "../../storage/shard-codec/log-op-codec.ts";
import type { AttemptFailure, AttemptSink, BatchSink } from "../contracts/attempt.ts";
import { counted, type GrowthGate } from "./capacity/growth-gate.ts";
import type { Write } from "./write.ts";

/** A session that has met no source without credit for this long is forgotten. */
const IDLE_MS = 1_000;
/** A session saves its share of a rate for at most this long. */
const SAVED_MS_MAX = 100;
/** A log takes writes that compute large values until it has this many, and together they take one to two seconds. */
const LONG_WRITES = Object.freeze({ countMin: 8, effortMax: 256 * EFFORT_AT_ONCE_MAX });

interface SlowedSession {
  seenMs: number;
  /** The unspent part of its share. A write may overdraw it. */
  balanceBytes: number;
  /** The oldest write that has to come later. No other write of the session may overtake it. */
  delayed?: { readonly sequence: number; readonly cause: DelayCause; readonly atMs: number } | undefined;
  /** Its writes up to this sequence have waited so long that they would soon fail. */
  overdueTo: number;
}

export class Admission {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #group: RaftGroup<unknown>;
  readonly #onDelay: (cause: DelayCause) => void;
  readonly #sessions = new Map<number, SlowedSession>();
  /** The number of long writes that are not decided yet, and their effort in place of bytes. */
  readonly #longWrites = { entries: 0, bytes: 0 };
  #latest: SlowedSession["delayed"];

  constructor(clock: Pick<Clock, "nowMs">, group: RaftGroup<unknown>, onDelay: (cause: DelayCause) => void) {
    this.#clock = clock;
    this.#group = group;
    this.#onDelay = onDelay;
  }

  /** What has delayed a write within the last second, or null. */
  get cause(): DelayCause | null {
    return this.#latest && this.#clock.nowMs() - this.#latest.atMs <= IDLE_MS ? this.#latest.cause : null;
  }

  /** Returns the sink to propose `write` with. Otherwise the write comes later (`paced`), or is refused. */
  admit(write: Write, gate: GrowthGate | null, sink: AttemptSink): AttemptSink | AttemptFailure {
    const [{ cache }, { creditSources, mayNotGrow }, ofGrowth] = [
      write,
      this.#group,
      gate?.sourcesOf(write) ?? [],
    ];
    const mayWait = this.#hasSessions() || creditSources.size + ofGrowth.length > 0;
    if (mayWait && this.#delays(write, [...creditSources, ...ofGrowth])) return "paced";
    if (mayNotGrow && cache.mayGrow(write.op)) return "disk-full";
    const amplified = mayTakeLong(write.encoded) ? cache.amplifiedBytesOf(write.op) : 0;
    if (amplified === 0 || gate === null) return gate?.admit(write, sink) ?? sink;
    const effort = write.op.type === "call" || write.op.type === "transaction" ? cache.effortOf(write.op) : 0;
    const [long, isLong] = [this.#longWrites, effort > EFFORT_AT_ONCE_MAX];
    if (isLong && long.entries >= LONG_WRITES.countMin && long.bytes > LONG_WRITES.effortMax) return "busy";
    const admitted = gate.admit(write, sink);
    if (typeof admitted === "string") return admitted;
    return gate.expect(
      write.shard,
      amplified,
      isLong ? counted(long, { entries: 1, bytes: effort }, admitted) : admitted,
    );
  }

  /** Returns the sink for all `count` commands of `batch`, or null if they must be admitted singly. */
  admitBatch(batch: Write, count: number, gate: GrowthGate | null, sink: BatchSink): BatchSink | null {
    if (this.#hasSessions()) return null;
    for (const source of this.#group.creditSources) if (!source.covers(batch)) return null;
    return gate === null ? sink : gate.admitBatch(batch, count, sink);
  }

  /** Lets the writes of `session` up to `sequence` pass the sources that must not make them fail. */
  markOverdue(session: number, sequence: number): void {
    const slowed = this.#sessions.get(session);
    if (slowed !== undefined) slowed.overdueTo = sequence;
  }

  #delays(write: Write, sources: readonly CreditSource[]): boolean {
    const { session, sequence, lowWater } = decodeSessionHeader(new ByteReader(write.encoded));
    const slowed = this.#sessions.get(session) ?? { seenMs: 0, balanceBytes: 0, overdueTo: 0 };
    const { delayed } = slowed;
    // A lower sequence was admitted before, and is only resent. Delaying it would hide the awaited write behind it.
    if (delayed !== undefined && lowWater <= delayed.sequence && sequence !== delayed.sequence) {
      if (sequence > delayed.sequence) this.#onDelay(delayed.cause);
      return sequence > delayed.sequence;
    }
    slowed.delayed = undefined;
    // A new session adds nearly nothing, and other shards hold key locks until a transaction has ended.
    if (session === 0 || ["end", "decide"].includes(typeOfEncoded(write.encoded) ?? "")) return false;
    const [scarcest] = sources
      .filter((each) => !each.covers(write) && !(sequence <= slowed.overdueTo && each.yields?.() === true))
      .sort((one, other) => (one.sharedRate ?? 0) - (other.sharedRate ?? 0));
    if (scarcest === undefined) return false;
    // The sessions share the rate equally, so a light writer passes a heavy one. Their map is ordered by the time of their last use.
    this.#sessions.delete(session);
    const bytesPerMs = (scarcest.sharedRate ?? 0) / 1_000 / this.#sessions.set(session, slowed).size;
    const nowMs = this.#clock.nowMs();
    const balanceBytes = slowed.balanceBytes + bytesPerMs * (nowMs - slowed.seenMs);
    slowed.balanceBytes = Math.min(balanceBytes, bytesPerMs * SAVED_MS_MAX);
    slowed.seenMs = nowMs;
    if (slowed.balanceBytes > 0) {
      slowed.balanceBytes -= write.encoded.length;
      return false;
    }
    slowed.delayed = { sequence, cause: scarcest.cause, atMs: nowMs };
    this.#latest = slowed.delayed;
    scarcest.onDelay?.();
    this.#onDelay(scarcest.cause);
    return true;
  }

  /** Forgets the idle sessions, and returns whether any is left. */
  #hasSessions(): boolean {
    for (const [session, { seenMs }] of this.#sessions) {
      if (this.#clock.nowMs() - seenMs <= IDLE_MS) return true;
      this.#sessions.delete(session);
    }
    return false;
  }
}
