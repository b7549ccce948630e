/** Decides which replicas of a shard are right, given their digests at one log entry. */
import type { NodeId } from "../../foundation/base/ids.ts";
import { UNREADABLE } from "../../requests/replica/replica-digest.ts";
import type { CheckedReplica, CheckOutcome } from "../../servers/admin/replica-check.ts";
import type { BegunCheck, DigestState } from "./check-calls.ts";

type ComparedReplica = Pick<CheckedReplica, "nodeId" | "digest"> &
  Partial<Pick<DigestState, "restoredAt" | "disputedAt">>;

export interface Comparison {
  readonly outcome: CheckOutcome;
  /** The replicas that are right. Empty if that is unknown. */
  readonly agreeing: readonly NodeId[];
  /** The replicas that are wrong. */
  readonly differing: readonly NodeId[];
}

/**
 * Compares the digests of all members of a group. A state is right if a majority of each set of voters has it, and at least two voters
 * do. Learners do not count, because they are usually recent copies of the leader. Nor does a state that was restored during a dispute: a copy
 * of a damaged leader would otherwise outvote the last intact replica.
 */
export function compareDigests(
  { voters, votersOutgoing }: Pick<BegunCheck, "voters" | "votersOutgoing">,
  replicas: readonly ComparedReplica[],
): Comparison {
  const given = replicas.filter(({ digest }) => digest !== null);
  const digests = new Set(given.map(({ digest }) => digest));
  const hasUnreadable = digests.delete(UNREADABLE);
  const parties = [...digests].map((digest) =>
    given.flatMap((each) => (each.digest === digest ? each.nodeId : [])),
  );
  const disputedAt = Math.min(...replicas.flatMap((each) => each.disputedAt ?? []));
  const copies = given.flatMap(({ nodeId, restoredAt = 0 }) => (restoredAt >= disputedAt ? nodeId : []));
  const isMajority = (party: readonly NodeId[]): boolean =>
    [voters, votersOutgoing].every((set) => {
      const votes = set.filter((voter) => party.includes(voter) && !copies.includes(voter)).length;
      return set.length === 0 || (votes >= 2 && 2 * votes > set.length);
    });
  const agreeing = parties.find((party) => party.length === replicas.length || isMajority(party)) ?? [];
  if (parties.length <= 1 && !hasUnreadable)
    return { outcome: given.length === replicas.length ? "equal" : "incomplete", agreeing, differing: [] };
  if (agreeing.length === 0) return { outcome: "no-majority", agreeing, differing: [] };
  const differing = given.flatMap(({ nodeId }) => (agreeing.includes(nodeId) ? [] : nodeId));
  return { outcome: "differs", agreeing, differing };
}
