/**
 * A leader holds every entry that was committed before its term. @see Raft §5.4, Leader Completeness
 *
 * That rests on disks: where writes are confirmed before they are synced, a loss of power can take an entry from so many voters that the rest
 * elect a leader without it. A replica that still has it then hears of other entries in its place. It must neither acknowledge what it does
 * not hold nor go on serving what the group has lost.
 */
import { InvariantError } from "../../foundation/base/assert.ts";
import type { LogIndex, Term } from "../../foundation/base/ids.ts";
import type { RaftState } from "./state.ts";

/** The group went on without something that was committed here. This is a defect unless disks may forget, or the group was forced. */
export class OverruledError extends InvariantError {
  override readonly name = "OverruledError";
}

/**
 * Throws {@link OverruledError} when the leader's entry at `index`, which is committed here, is another one than ours. The terms of a log never
 * fall, and a leader without one of our entries writes its own in a later term: so if the last entry that can be compared is the same, all
 * before it are.
 */
export function expectCommitted({ log, commit }: RaftState, index: LogIndex, term: Term): void {
  const ours = log.termAt(index);
  if (ours === null ? term <= log.baseTerm : term === ours) return;
  const details = { index, term, ours: ours ?? log.baseTerm, commit };
  throw new OverruledError("invariant broken: no leader contradicts what is committed", details);
}
