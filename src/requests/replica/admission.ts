/**
 * The admission of one shard's leader, which decides whether a write is proposed now, later or not at all. A write comes later while any
 * source lacks credit for it. Its lane then sends it again, so the leader holds no memory for waiting writes.
 * @see docs/decisions/0081-overload.md
 */
import type { CreditSource, DelayCause, WriteCost } from "../../consensus/host/catch-up/credit-source.ts";
import type { RaftGroup } from "../../consensus/host/raft-group.ts";
import type { ShardId } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { CacheMachine } from "../../storage/shard/cache-machine.ts";
import { EFFORT_AT_ONCE_MAX } from "../../storage/shard/execution/incremental.ts";
import type { Growth } from "../../storage/shard/growth.ts";
import type { LogOp } from "../../storage/shard/log-op.ts";
import {
  decodeSessionHeader,
  decodeSessionOp,
  mayTakeLong,
  typeOfEncoded,
} from "../../storage/shard-codec/log-op-codec.ts";
import type { AttemptFailure, AttemptSink } from "../contracts/attempt.ts";
import { counted, type GrowthGate } from "./capacity/growth-gate.ts";

/** A session that has not been delayed for this long is forgotten. */
const IDLE_MS = 1_000;
/** A session saves its share of a rate for at most this long. */
const SAVED_MS_MAX = 100;
/**
 * A log takes writes that compute large values until it has this many, and together they take one to two seconds. Most of them take turns
 * before they are sent, but not those of a node without a replica, nor those in a transaction.
 */
const LONG_WRITES = Object.freeze({ countMin: 8, effortMax: 256 * EFFORT_AT_ONCE_MAX });

export interface AdmissionDeps {
  readonly clock: Pick<Clock, "nowMs">;
  readonly gate: () => GrowthGate | null;
  readonly onDelay: (cause: DelayCause) => void;
}

/** A session that has met a source without credit. */
class SlowedSession {
  seenMs = 0;
  /** The unspent part of its share. A write may overdraw it. */
  balanceBytes = 0;
  /** The oldest write that has to come later. No other write of the session may overtake it. */
  delayed: { readonly sequence: number; readonly cause: DelayCause; readonly atMs: number } | null = null;
  /** Its writes up to this sequence have waited so long that they would soon fail. */
  overdueTo = 0;
}

export class Admission {
  readonly #deps: AdmissionDeps;
  readonly #shard: ShardId;
  readonly #group: Pick<RaftGroup<unknown>, "creditSources" | "heldBytes" | "mayNotGrow">;
  readonly #sessions = new Map<number, SlowedSession>();
  /** The number of long writes that are not decided yet, and their effort in place of bytes. */
  readonly #longWrites = { entries: 0, bytes: 0 };
  #sweptMs = 0;
  #latest: SlowedSession["delayed"] = null;

  constructor(deps: AdmissionDeps, shard: ShardId, group: RaftGroup<unknown>) {
    [this.#deps, this.#shard, this.#group] = [deps, shard, group];
  }

  /** What has delayed a write within the last second, or null. */
  get cause(): DelayCause | null {
    return this.#latest !== null && this.#deps.clock.nowMs() - this.#latest.atMs <= IDLE_MS
      ? this.#latest.cause
      : null;
  }

  /** Returns the sink to propose `write` with. Otherwise the write comes later (`paced`), or is refused. */
  admit(cache: CacheMachine, write: Write, sink: AttemptSink): AttemptSink | AttemptFailure {
    const [gate, { creditSources, mayNotGrow }] = [this.#deps.gate(), this.#group];
    const mayWait = this.#hasSessions() || creditSources.size > 0 || gate?.hasSources === true;
    if (mayWait && this.#delays(write, [...creditSources, ...(gate?.sourcesOf(this.#shard, cache) ?? [])]))
      return "paced";
    if (mayNotGrow && cache.mayGrow(write.op)) return "disk-full";
    const amplified = mayTakeLong(write.encoded) ? cache.amplifiedBytesOf(write.op) : 0;
    const effort =
      amplified > 0 && (write.op.type === "call" || write.op.type === "transaction")
        ? cache.effortOf(write.op)
        : 0;
    const long = effort > EFFORT_AT_ONCE_MAX ? this.#longWrites : null;
    if (long !== null && long.entries >= LONG_WRITES.countMin && long.bytes > LONG_WRITES.effortMax)
      return "busy";
    let admitted = gate?.admit(this.#shard, cache, write, sink) ?? sink;
    if (typeof admitted === "string") return admitted;
    if (long !== null) admitted = counted(long, { entries: 1, bytes: effort }, admitted);
    return amplified > 0 && gate !== null ? gate.expect(this.#shard, amplified, admitted) : admitted;
  }

  /** Returns the sink for all `count` commands of a batch, or null if they must be admitted singly. */
  admitBatch(cache: CacheMachine, bytes: Uint8Array, count: number, sink: AttemptSink): AttemptSink | null {
    if (this.#hasSessions()) return null;
    for (const source of this.#group.creditSources)
      if (!source.covers(new Write(cache, bytes, this.#group.heldBytes + bytes.length))) return null;
    const gate = this.#deps.gate();
    return gate === null ? sink : gate.admitBatch(this.#shard, bytes.length, count, sink);
  }

  /** Lets the writes of `session` up to `sequence` pass the sources that must not make them fail. */
  markOverdue(session: number, sequence: number): void {
    const slowed = this.#sessions.get(session);
    if (slowed !== undefined) slowed.overdueTo = sequence;
  }

  #delays(write: Write, sources: readonly CreditSource[]): boolean {
    const { session, sequence, lowWater } = decodeSessionHeader(new ByteReader(write.encoded));
    const slowed = this.#sessions.get(session) ?? new SlowedSession();
    const nowMs = this.#deps.clock.nowMs();
    const { delayed } = slowed;
    const isAwaited = delayed !== null && lowWater <= delayed.sequence && nowMs - delayed.atMs <= IDLE_MS;
    // A lower sequence was admitted before, and is only resent. Delaying it would hide the awaited write behind it.
    if (isAwaited && sequence !== delayed.sequence) {
      if (sequence > delayed.sequence) this.#deps.onDelay(delayed.cause);
      return sequence > delayed.sequence;
    }
    slowed.delayed = null;
    // A new session adds nearly nothing, and other shards hold key locks until a transaction has ended.
    if (session === 0 || ["end", "decide"].includes(typeOfEncoded(write.encoded) ?? "")) return false;
    const [scarcest] = sources
      .filter((each) => !each.covers(write) && !(sequence <= slowed.overdueTo && each.yields?.() === true))
      .sort((one, other) => (one.sharedRate ?? 0) - (other.sharedRate ?? 0));
    if (scarcest === undefined) return false;
    // The sessions share the rate equally, so a light writer passes a heavy one.
    const bytesPerMs = (scarcest.sharedRate ?? 0) / 1_000 / this.#sessions.set(session, slowed).size;
    slowed.balanceBytes = Math.min(
      slowed.balanceBytes + bytesPerMs * (nowMs - slowed.seenMs),
      bytesPerMs * SAVED_MS_MAX,
    );
    slowed.seenMs = nowMs;
    if (slowed.balanceBytes > 0) {
      slowed.balanceBytes -= write.encoded.length;
      return false;
    }
    slowed.delayed = { sequence, cause: scarcest.cause, atMs: nowMs };
    this.#latest = slowed.delayed;
    scarcest.onDelay?.();
    this.#deps.onDelay(scarcest.cause);
    return true;
  }

  #hasSessions(): boolean {
    const nowMs = this.#sessions.size === 0 ? 0 : this.#deps.clock.nowMs();
    if (nowMs - this.#sweptMs >= SAVED_MS_MAX) {
      this.#sweptMs = nowMs;
      for (const [id, { seenMs }] of this.#sessions) if (nowMs - seenMs > IDLE_MS) this.#sessions.delete(id);
    }
    return this.#sessions.size > 0;
  }
}

/** A session command, which is decoded only if that matters. */
export class Write implements WriteCost {
  readonly encoded: Uint8Array;
  readonly logBytes: number;
  readonly #cache: CacheMachine;
  #op: LogOp | undefined;
  #growth: Growth | undefined;

  constructor(cache: CacheMachine, encoded: Uint8Array, logBytes: number) {
    this.#cache = cache;
    this.encoded = encoded;
    this.logBytes = logBytes;
  }

  get op(): LogOp {
    this.#op ??= decodeSessionOp(new ByteReader(this.encoded)).command;
    return this.#op;
  }

  get growth(): Growth {
    this.#growth ??= this.#cache.growthOf(this.op);
    return this.#growth;
  }
}
