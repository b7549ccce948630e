/**
 * Compares the replicas of single shards for one check. The shard's leader only commits the entry, so a comparison survives a
 * failover. A replica is waited for as long as it advances.
 */
import type { Member } from "../../fleet/member/member.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { groupOfShard, type NodeId, type ShardId } from "../../foundation/base/ids.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import { noResponse } from "../../network/transport/call.ts";
import type { CheckedShard } from "../../servers/admin/replica-check.ts";
import {
  BEGIN,
  type BegunCheck,
  DIGEST,
  type DigestEntry,
  type DigestState,
  VERDICT,
  type Verdict,
} from "./check-calls.ts";
import { compareDigests } from "./majority.ts";
import type { OwnDigests } from "./own-digests.ts";

/** A replica that neither responds nor advances for this long is left out. */
const STALL_MS = 10_000;
/** The same for a node that has stalled before, so that it does not cost the full wait for each of its shards. */
const STALL_AGAIN_MS = 500;
const POLL_MS = Object.freeze({ first: 2, max: 250 });
const VERDICT_ATTEMPTS = 3;
const OBSTACLES: Readonly<Record<DigestState["state"], string | null>> = Object.freeze({
  behind: "lags behind",
  hashing: "has not finished its digest",
  rebuilding: "is quarantined or waits for a copy",
  missed: "was restarted or received a snapshot",
  done: null,
});

export interface ComparisonDeps {
  readonly node: Member;
  readonly own: OwnDigests;
  /** Returns false once this node no longer coordinates the checks. */
  readonly isWanted: () => boolean;
  /** Called after replicas were told that they differ from a majority. */
  readonly onQuarantined: () => void;
}

/** Returns the result for a shard whose replicas were not compared. */
export function uncompared(shard: ShardId, obstacle: string | null): CheckedShard {
  const outcome = obstacle === null ? "unreplicated" : "incomplete";
  return { shard, outcome, index: 0, replicas: [], differing: [], isRepaired: false, obstacle };
}

export class ShardComparisons {
  /** The time that each node has spent on digests. */
  readonly workMs = new Map<NodeId, number>();
  /** The nodes that have stalled or stopped responding, and have not delivered a digest since. */
  readonly stalled = new Set<NodeId>();
  readonly #deps: ComparisonDeps;

  constructor(deps: ComparisonDeps) {
    this.#deps = deps;
  }

  /** Compares the replicas of `shard` once, and sends them the verdict. */
  async compare(shard: ShardId, onProgress: (share: number) => void = () => {}): Promise<CheckedShard> {
    const begun = await this.#begin(shard);
    if (typeof begun === "string") return uncompared(shard, begun);
    const { index, term, members } = begun;
    if (members.length === 1) return uncompared(shard, null);
    const shares = members.map(() => 0);
    const obstacles: string[] = [];
    const responses = await Promise.all(
      members.map(async (nodeId, at) => {
        const last = await this.#awaitDigest(nodeId, { shard, index, term }, (share) => {
          shares[at] = share;
          onProgress(Math.min(...shares));
        });
        const { digest = null, workMs = 0 } = last ?? {};
        if (digest === null)
          obstacles.push(`node ${nodeId} ${last === undefined ? "does not respond" : OBSTACLES[last.state]}`);
        this.workMs.set(nodeId, (this.workMs.get(nodeId) ?? 0) + workMs);
        return { ...last, nodeId, digest, workMs: Math.round(workMs) };
      }),
    );
    const { outcome, agreeing, differing } = compareDigests(begun, responses);
    const replicas = responses.map(({ nodeId, digest, workMs }) => ({ nodeId, digest, workMs }));
    if (agreeing.length > 0 || outcome === "no-majority") {
      const compared = replicas.filter(({ digest }) => digest !== null);
      await Promise.all(compared.map(({ nodeId }) => this.#send(nodeId, { shard, index, term, agreeing })));
    }
    if (differing.length > 0) this.#deps.onQuarantined();
    const obstacle = obstacles.length === 0 ? null : obstacles.join("; ");
    return { shard, outcome, index, replicas, differing, isRepaired: false, obstacle };
  }

  /** Resolves when the replica of `shard` on `member` has a state again, is lost, or `isAwaited` returns false. */
  async awaitRebuild(shard: ShardId, member: NodeId, isAwaited: () => boolean): Promise<void> {
    const { node, isWanted } = this.#deps;
    for (
      let heardAtMs = node.clock.nowMs();
      isWanted() && isAwaited();
      await sleep(node.clock, POLL_MS.max)
    ) {
      const response = await this.#ask(member, { shard, index: 0, term: 0 });
      if (response?.state === "rebuilding") heardAtMs = node.clock.nowMs();
      else if (response !== undefined || node.clock.nowMs() - heardAtMs > STALL_MS) return;
    }
  }

  /** Returns the committed entry, or the reason why there is none. */
  async #begin(shard: ShardId): Promise<BegunCheck | string> {
    const { node, own } = this.#deps;
    const leader = node.leaderOf(groupOfShard(shard));
    if (leader === null) return "the shard has no leader";
    try {
      return await (leader === node.nodeId ? own.begin(shard) : node.calls.call(leader, BEGIN, shard));
    } catch (error) {
      if (error instanceof CremaError) return error.message;
      throw error;
    }
  }

  /** Returns the last response of `member`, or undefined if it has stopped responding. */
  async #awaitDigest(
    member: NodeId,
    entry: DigestEntry,
    onProgress: (share: number) => void,
  ): Promise<DigestState | undefined> {
    const { node, isWanted } = this.#deps;
    let advanced = { steps: -1, atMs: node.clock.nowMs() };
    for (let pauseMs: number = POLL_MS.first; ; pauseMs = Math.min(POLL_MS.max, 2 * pauseMs)) {
      const response = await this.#ask(member, entry);
      if (response !== undefined) {
        if (response.state === "done") this.stalled.delete(member);
        onProgress(response.progress);
        if (response.state !== "behind" && response.state !== "hashing") return response;
        if (response.steps !== advanced.steps) advanced = { steps: response.steps, atMs: node.clock.nowMs() };
      }
      const isStalled =
        node.clock.nowMs() - advanced.atMs > (this.stalled.has(member) ? STALL_AGAIN_MS : STALL_MS);
      if (isStalled || !isWanted() || (response === undefined && this.#isGone(member))) {
        this.stalled.add(member);
        return response;
      }
      await sleep(node.clock, pauseMs);
    }
  }

  async #ask(member: NodeId, entry: DigestEntry): Promise<DigestState | undefined> {
    const { node, own } = this.#deps;
    if (member === node.nodeId) return own.stateOf(entry);
    return this.#isGone(member) ? undefined : node.calls.call(member, DIGEST, entry).catch(noResponse);
  }

  /** Sends a verdict. If it is lost nevertheless, the next comparison finds the difference again. */
  async #send(member: NodeId, verdict: Verdict): Promise<void> {
    const { node, own } = this.#deps;
    if (member === node.nodeId) return own.obey(verdict);
    for (let attempt = 0; attempt < VERDICT_ATTEMPTS && !node.lifecycle.isClosed; attempt++) {
      if ((await node.calls.call(member, VERDICT, verdict).catch(noResponse)) !== undefined) return;
      await sleep(node.clock, POLL_MS.max);
    }
  }

  #isGone(member: NodeId): boolean {
    const { gossip, presumedState } = this.#deps.node;
    return ["dead", "left"].includes(gossip.member(member)?.state ?? presumedState(member));
  }
}
