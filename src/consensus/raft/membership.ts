/**
 * Lets a leader propose who belongs to the group, one change at a time. The next change waits until the last
 * one is committed, and until this leader has committed an entry of its own term. Without the second rule two
 * leaders could each commit a change to the same old configuration, and their majorities might not overlap.
 * @see Raft §6; Ongaro, "bug in single-server membership changes", raft-dev 2015
 */
import { logIndex } from "../../foundation/base/ids.ts";
import { changeConfiguration, type MembershipChange } from "./configuration-change.ts";
import type { Leading } from "./leading.ts";
import type { MembershipResult } from "./outcomes.ts";
import { appendConfiguration } from "./replication.ts";
import type { RaftState } from "./state.ts";

/** Appends the configuration that results from `change`, or says why not. */
export function proposeConfiguration(
  state: RaftState,
  leading: Leading,
  change: MembershipChange,
): MembershipResult {
  const reason = obstacle(state, leading);
  if (reason !== null) return { type: "refused", reason };
  const changed = changeConfiguration(state.configuration, change);
  if (changed.type === "refused") return changed;
  const { term } = state;
  const index = logIndex(state.log.lastIndex + 1);
  const { configuration } = changed;
  appendConfiguration(state, leading, { kind: "membership", index, term, configuration });
  return { type: "proposed", term, index };
}

function obstacle(state: RaftState, leading: Leading): string | null {
  if (leading.transfer !== null) return "a leadership transfer is in progress";
  if (state.commit < leading.termStart) return "the leader has not committed an entry of its term yet";
  if (state.configurations.currentIndex > state.commit) return "an earlier change is not committed yet";
  return null;
}
