/**
 * Commits at a follower. If the leader and one follower are a quorum, an entry of the leader's term is committed as soon as both have
 * stored it. The leader therefore reports what it has stored, and the follower commits without waiting for the round trip of its own
 * acknowledgement. This offer replaces the message that would announce the new commit index.
 *
 * A follower can then apply an entry, and respond to its client, before the leader knows of the commit. Linearizable reads must
 * therefore wait for every entry that has been offered: see {@link visibleIndex}.
 * @see docs/decisions/0001-request-lanes.md
 */
import { type LogIndex, logIndex } from "../../foundation/base/ids.ts";
import { isJoint } from "./configuration.ts";
import type { Leading } from "./leading.ts";
import type { CommitOffer } from "./messages.ts";
import type { RaftState } from "./state.ts";

/** The largest number of voters of which two are a majority. */
const VOTERS_MAX = 3;

/**
 * Offers the entries that the leader has just stored to the other voters. It offers nothing while the configuration changes. With read
 * leases, a commit must also wait for every holder, so only a follower that is the sole holder among the followers gets an offer.
 */
export function offerCommit(state: RaftState, leading: Leading): void {
  const { configuration, commit, self, term } = state;
  const index = leading.selfMatch;
  if (index <= visibleIndex(state, leading) || !state.offersCommits()) return;
  if (commit < leading.termStart || commit < state.configurations.currentIndex) return;
  if (configuration.voters.length > VOTERS_MAX || isJoint(configuration)) return;
  for (const peer of leading.peers) {
    if (peer.learner || peer.departing || peer.state !== "replicate" || peer.next <= index) continue;
    if (configuration.leases === true && leading.leases?.isSoleHolder(peer.node) !== true) continue;
    leading.offeredIndex = index;
    peer.sentCommit = index;
    state.send({ type: "commit-offer", from: self, to: peer.node, term, index });
  }
}

/** Returns the highest index that any replica may have applied, provided that no later leader exists. */
export function visibleIndex(state: RaftState, leading: Leading): LogIndex {
  return logIndex(Math.max(state.commit, leading.offeredIndex));
}

/** Handles an offer of the current term. The offer is kept, because its entries may not be stored yet. */
export function onCommitOffer(state: RaftState, offer: CommitOffer): void {
  if (state.leader !== offer.from) return;
  state.commitOffer = offer;
  commitOffered(state);
}

/** Commits the offered entries that this follower has stored. An entry with the leader's term is the leader's entry. @see Raft §5.3 */
export function commitOffered(state: RaftState): void {
  const offer = state.commitOffer;
  if (offer === null || offer.index <= state.handedOut || offer.term !== state.term) return;
  const storedByBoth = Math.min(offer.index, state.persistence.stableIndex);
  if (storedByBoth > state.commit && state.log.termAt(storedByBoth) === offer.term)
    state.commitTo(logIndex(storedByBoth));
}
