/**
 * Computes the long commands of a log entry in small steps before the entry is applied, so that heartbeats, other shards and local reads
 * run in between. The entry itself is still applied atomically.
 *
 * Replicas agree whether they precompute or not. A precomputation changes nothing, and its result is used only if every key that it read
 * still has the same version, the same random numbers were drawn before it, and the meter accepts the same charges.
 * @see docs/decisions/0040-work-of-a-request.md
 */

import { DeterministicRandom } from "../../store/deterministic-random.ts";
import { type Collection, collectionKindOf, isString } from "../../store/value-table.ts";
import type { Work } from "../../store/work.ts";
import type { LogOp, SessionOp } from "../log-op.ts";
import { DeferredCharges, type MeteredCharges } from "../metering/call-charges.ts";
import { type RestoreOp, restoring } from "../ops/restore.ts";
import { ErrorReply, type Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { checkedCommand } from "./command-table.ts";
import { callsIn } from "./commands-in.ts";
import { isLong } from "./effort.ts";
import { EFFORT_AT_ONCE_MAX, EFFORT_OF_MEMBER } from "./incremental.ts";
import { type ComingEntry, Precomputation } from "./precomputation.ts";
import type { PrecomputedResults } from "./precomputed-results.ts";
import { priceOf } from "./run-command.ts";
import { ShardContext } from "./shard-context.ts";

/** What holds keys or waits for them, which the end of a transaction carries out. */
export interface WaitingCalls {
  /** Whether there are calls among it. */
  readonly haveCalls: boolean;
  /** All of it, in order of arrival. */
  waitingCommands(): readonly LogOp[];
}

export class Precomputations implements PrecomputedResults {
  readonly #shard: ShardState;
  /** By the arguments themselves, not by what they say. */
  #done = new Map<readonly string[], Precomputation>();
  /** Collections from elsewhere: what becomes of them, and how many numbers were drawn before. */
  #restored = new Map<Collection, { readonly value: Collection; readonly seedsBefore: number }>();
  #underWay: Work<void> | null = null;
  /** Of the entry that these belong to. */
  #index = 0;

  constructor(shard: ShardState) {
    this.#shard = shard;
  }

  get count(): number {
    return this.#done.size;
  }

  /** Whether work for the next entry has begun. */
  get isBusy(): boolean {
    return this.#underWay !== null || this.#done.size > 0;
  }

  /**
   * Goes on with the calls among `commands`, those of the next entry, until `isTimeUp` says so. Returns whether all are
   * done. To be called again with the same entry until then, and nothing may be applied in between.
   */
  prepare(
    index: number,
    stampMs: number,
    commands: readonly SessionOp[],
    claimed: WaitingCalls,
    isTimeUp: () => boolean,
  ): boolean {
    if (index !== this.#index) {
      this.#underWay = null;
      this.forget();
      this.#index = index;
    }
    if (this.#underWay === null && !this.#haveLong(commands, claimed)) return true;
    this.#underWay ??= this.#precompute(index, stampMs, commands, claimed);
    while (this.#underWay.next().done !== true) if (isTimeUp()) return false;
    this.#underWay = null;
    return true;
  }

  /** The entry is applied. */
  forget(): void {
    if (this.#done.size > 0) this.#done = new Map();
    if (this.#restored.size > 0) this.#restored = new Map();
  }

  restored(value: Collection): Collection | undefined {
    const made = this.#restored.get(value);
    if (made === undefined || made.seedsBefore !== this.#shard.seedsDrawn) return undefined;
    this.#shard.skipSeeds(1);
    return made.value;
  }

  carryOut(args: readonly string[], charges: MeteredCharges): Reply | undefined {
    return this.#done.get(args)?.carryOut(charges);
  }

  #haveLong(commands: readonly SessionOp[], claimed: WaitingCalls): boolean {
    for (const sent of commands) if (this.#takesLong(sent.command, claimed)) return true;
    return false;
  }

  /** Nearly none does. */
  #takesLong(command: LogOp, claimed: WaitingCalls): boolean {
    if (command.type === "set" || command.type === "prepare") return false;
    if (command.type === "call") return isLong(this.#shard, command);
    if (command.type === "restore") return isLarge(command);
    if (command.type === "end") return claimed.haveCalls;
    for (const call of callsIn(command)) if (isLong(this.#shard, call)) return true;
    return false;
  }

  *#precompute(
    index: number,
    stampMs: number,
    commands: readonly SessionOp[],
    claimed: WaitingCalls,
  ): Work<void> {
    const timeMs = Math.max(stampMs, this.#shard.machineTimeMs);
    const entry: ComingEntry = { index, timeMs, chance: new DeterministicRandom(), planned: new Map() };
    const budget = new DeferredCharges(this.#shard.entryMeter);
    for (const { command } of commands) {
      // What was prepared is carried out when its transaction ends, and then comes the turn of who waits for that.
      if (command.type === "end")
        for (const waiting of claimed.waitingCommands())
          yield* this.#precomputeCommands(waiting, entry, budget);
      else if (command.type === "restore") yield* this.#restore(command, entry);
      else if (command.type !== "prepare") yield* this.#precomputeCommands(command, entry, budget);
    }
  }

  *#restore(command: RestoreOp, { index, timeMs, chance }: ComingEntry): Work<void> {
    if (!isLarge(command)) return;
    const seedsBefore = chance.drawnFor(index);
    const value = yield* restoring(command.value, chance.next(index, timeMs));
    this.#restored.set(command.value, { value, seedsBefore });
  }

  /** Stops when the entry has used `budget`: the meter is likely to refuse the rest. */
  *#precomputeCommands(command: LogOp, entry: ComingEntry, budget: DeferredCharges): Work<void> {
    const calls = callsIn(command);
    // A long step of a transaction sees what short ones have done before it.
    const takesAll = calls.length > 1 && calls.some((each) => isLong(this.#shard, each));
    for (const each of calls) {
      const spec = checkedCommand(this.#shard.commands, each);
      // A call with its own packing threshold is never precomputed.
      if (spec instanceof ErrorReply || each.packedBytesMax !== undefined) continue;
      const { work, run } = spec;
      if (work === undefined) continue;
      const precomputation = new Precomputation(this.#shard, each, entry);
      const call = new ShardContext(this.#shard, each, false, precomputation.charges);
      call.enter(precomputation);
      const isLongCall = (spec.effort?.(call) ?? 0) > EFFORT_AT_ONCE_MAX;
      if (!isLongCall && !takesAll) continue;
      if (budget.spend(priceOf(spec, call), 0) !== null) return;
      yield* precomputation.run(() => (isLongCall ? work(call) : run(call)));
      this.#done.set(each.args, precomputation);
      budget.spend(precomputation.charges.steps, precomputation.resultBytes);
      if (!isLongCall) yield;
    }
  }
}

/** One that follows another part is always small. */
function isLarge({ value, from }: RestoreOp): boolean {
  return (
    from === 0 &&
    !isString(value) &&
    collectionKindOf(value).sizeOf(value) * EFFORT_OF_MEMBER > EFFORT_AT_ONCE_MAX
  );
}
