/**
 * The way out when a majority of the voters is lost for good. By an operator's order or policy, one replica becomes the
 * only voter and leads with the log that it has.
 *
 * This breaks Raft's guarantees, and is the only thing here that does. Entries that only the lost voters had
 * acknowledged are gone, and if those voters are alive after all, they may have continued without this
 * replica. The caller must make sure of three things:
 * - No majority of the voters can be reached any more.
 * - If the lost voters return, they are refused before they take part in this group again.
 * - Of all remaining replicas this one has the furthest log, compared as voters compare.
 * The last point keeps the loss minimal. An entry that some remaining replica knows to be committed was held
 * by every later leader. So it is in the furthest log (§5.4.1), and stays.
 */

import { termWithinGeneration } from "../../foundation/base/generations.ts";
import { logIndex, type NodeId, type Term } from "../../foundation/base/ids.ts";
import { configurationOf } from "./configuration.ts";
import type { RaftState } from "./state.ts";

/**
 * The new term is so far ahead that elections among the lost voters never reach it. So whatever they say has
 * an older term.
 */
export const FORCED_TERM_STEP = 1 << 20;

export type ForceResult =
  | { readonly type: "forced"; readonly term: Term }
  | { readonly type: "refused"; readonly reason: "is-leader" };

/**
 * Enters a new term, votes for itself, and appends the configuration in which it is the only voter. It leads
 * once all of that is durable. A tombstone of a former life is dropped. The term is at least `stepsMin`
 * steps, which puts a replica that starts empty ahead of earlier forced terms. An entry with the data `first`
 * becomes durable together with the configuration.
 */
export function forceAlone(state: RaftState, stepsMin: number, first?: Uint8Array): ForceResult {
  if (state.role === "leader") return { type: "refused", reason: "is-leader" };
  state.tombstone = null;
  state.standByForce(
    Math.max(FORCED_TERM_STEP, stepsMin * FORCED_TERM_STEP - termWithinGeneration(state.term)),
  );
  const { self, term, log } = state;
  const voters: readonly NodeId[] = [self];
  const index = logIndex(log.lastIndex + 1);
  state.appendEntry({ kind: "membership", index, term, configuration: configurationOf(voters) });
  if (first !== undefined) state.appendEntry({ kind: "data", index: logIndex(index + 1), term, data: first });
  state.ownVoteReceipt = state.persistence.receiptToAwait;
  return { type: "forced", term };
}

/** 1 for a group that was never forced. It rises with each forced term. */
export function eraOf(term: number): number {
  return Math.floor(termWithinGeneration(term) / FORCED_TERM_STEP) + 1;
}

/** Whether the group that is in `term`, or the one that it was split from, was ever forced. */
export function wasForced(term: number): boolean {
  return eraOf(term) > 1;
}
