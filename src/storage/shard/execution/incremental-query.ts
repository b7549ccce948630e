/** The answer to a query that goes through many members: worked out a piece at a time, for the moment at which it began. */

import type { Work } from "../../store/work.ts";
import { ExpiredFirst } from "../expired-first.ts";
import { lookUpMany } from "../key-lookup.ts";
import { DeferredCharges } from "../metering/call-charges.ts";
import type { CallQuery } from "../queries/call.ts";
import { dueFirst } from "../queries/key-listing.ts";
import type { Reply } from "../reply.ts";
import type { ShardState } from "../shard-state.ts";
import { keyPositions } from "./command-metadata.ts";
import { effortOf } from "./effort.ts";
import { EFFORT_AT_ONCE_MAX } from "./incremental.ts";
import { ReadView } from "./read-view.ts";
import { priceOf } from "./run-command.ts";
import { ShardContext } from "./shard-context.ts";

export class IncrementalQuery {
  /** Of the last entry that it shows. */
  readonly index: number;
  /** @see ShardCommand.effort */
  readonly effort: number;
  readonly #work: Work<Reply>;
  readonly #view: ReadView;

  private constructor(index: number, effort: number, work: Work<Reply>, view: ReadView) {
    this.index = index;
    this.effort = effort;
    this.#work = work;
    this.#view = view;
  }

  /** Begins to answer `query`; null when it takes little or too much, or a key has to expire first: then it is asked as any other. */
  static begin(shard: ShardState, query: CallQuery, nowMs: number | null): IncrementalQuery | null {
    const effort = effortOf(shard, query);
    if (effort <= EFFORT_AT_ONCE_MAX) return null;
    const { args } = query;
    const spec = shard.commands.find(args[0] ?? "");
    if (spec?.work === undefined || !spec.flags.includes("readonly")) return null;
    const keys = keyPositions(spec, args).map((at) => args[at] as string);
    if (lookUpMany(shard, keys, nowMs) instanceof ExpiredFirst) return null;
    const findsOthers = (spec.findPatterns?.(args).length ?? 0) > 0;
    if (findsOthers && dueFirst(shard, nowMs) !== null) return null;
    const charges = new DeferredCharges(shard.entryMeter);
    if (charges.spend(priceOf(spec, new ShardContext(shard, query, false)), 0) !== null) return null;
    const view = new ReadView(shard, keys, findsOthers);
    const call = new ShardContext(shard, query, false, charges);
    call.enter(view);
    return new IncrementalQuery(shard.appliedIndex, effort, spec.work(call), view);
  }

  /** Does the next piece; undefined when there are more. */
  next(): Reply | undefined {
    const { done, value } = this.#work.next();
    if (done !== true) return undefined;
    this.close();
    return value;
  }

  /** Nobody wants it any more. Idempotent. */
  close(): void {
    this.#view.close();
  }
}
