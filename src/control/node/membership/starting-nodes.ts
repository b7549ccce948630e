/**
 * Finds evidence that a new node is about to join, for which a cluster that is stopping with its last copies should wait. A seed that
 * is merely down is no evidence, and neither is a member that has left: stopping a whole cluster must stay quick.
 *
 * Members share their findings, because a majority has to stay for the hand-over, and further workers have no seeds of their own.
 */

import { type ClusterMap, findMember } from "../../../fleet/cluster/cluster-map.ts";
import { probe } from "../../../fleet/cluster/seeds/address-probe.ts";
import type { AddressSurvey } from "../../../fleet/cluster/seeds/address-survey.ts";
import { askMembers } from "../../../fleet/member/ask-members.ts";
import type { Member } from "../../../fleet/member/member.ts";
import { type Address, formatAddress } from "../../../foundation/base/address.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineQuery } from "../../../network/transport/call.ts";

/** The result is the member's own evidence as text, null if it has none, or false while it is looking. */
const EVIDENCE_CALL = defineQuery("node.starting-nodes", {
  response: wire.nullable(
    wire.checked<string | false>("evidence", (data) => data === false || typeof data === "string"),
  ),
});
/** A machine may take this long from being listed to joining. The seeds may also list a former member for this long. */
const START_MS_MAX = 300_000;
const LOOKUP_PAUSE_MS = 1_000;
/** A seed provider or DNS server that does not respond delays a stop by this time. */
const LOOKUP_WAIT_MS = 2_000;
const PROBE_TIMEOUT_MS = 500;
const PROBED_MAX = 32;
const ASK_AGAIN_MS = 20;

export class StartingNodes {
  readonly #node: Member;
  readonly #survey: AddressSurvey;
  /** The addresses behind the seeds, and until when each counts as starting. null before the first complete list. */
  #listed: ReadonlyMap<string, { readonly address: Address; readonly untilMs: number }> | null = null;
  /** The addresses of recent members, and when each was last seen in the cluster map. */
  readonly #usedAtMs = new Map<string, number>();
  #lookup = { evidence: null as string | null, beganAtMs: 0, endedAtMs: Number.NEGATIVE_INFINITY };
  #isLooking = false;

  constructor(node: Member, survey: AddressSurvey) {
    this.#node = node;
    this.#survey = survey;
    node.calls.handle(EVIDENCE_CALL, () => this.#ownEvidence());
  }

  /**
   * Records the addresses that have appeared behind a provider or a name. The first list does not count, and neither do the `initial`
   * addresses of a seed that `join` or an invitation adds later: they may have been dead for long.
   */
  seedsResolved(addresses: readonly Address[], initial: readonly Address[]): void {
    if (this.#survey.poller?.isComplete === false) return;
    const before = this.#listed;
    const baseline = new Set((before === null ? addresses : initial).map(formatAddress));
    const nowMs = this.#node.clock.nowMs();
    this.#listed = new Map(
      addresses.map((address) => {
        const text = formatAddress(address);
        const untilMs = nowMs + (baseline.has(text) ? 0 : START_MS_MAX);
        return [text, before?.get(text) ?? { address, untilMs }];
      }),
    );
  }

  /** Records the addresses of the members of `previous` that `map` no longer lists. */
  mapChanged(map: ClusterMap, previous: ClusterMap | null): void {
    if (previous === null || previous.members === map.members) return;
    const nowMs = this.#node.clock.nowMs();
    for (const [text, atMs] of this.#usedAtMs)
      if (nowMs - atMs > 2 * START_MS_MAX) this.#usedAtMs.delete(text);
    for (const { nodeId, address } of previous.members)
      if (findMember(map, nodeId) === null) this.#usedAtMs.set(formatAddress(address), nowMs);
  }

  /** Returns why this member or another expects a new node, or null if none does. */
  async evidence(): Promise<string | null> {
    const node = this.#node;
    const untilMs = node.clock.nowMs() + LOOKUP_WAIT_MS;
    for (;;) {
      const own = this.#ownEvidence();
      if (typeof own === "string") return own;
      const others = await askMembers(node, EVIDENCE_CALL, null);
      const all = [this.#ownEvidence(), ...others.map(([, evidence]) => evidence)];
      const found = all.find((evidence) => typeof evidence === "string");
      if (found !== undefined) return found;
      if (!all.includes(false) || node.clock.nowMs() >= untilMs || node.lifecycle.isClosed) return null;
      await node.waitFor(() => node.lifecycle.isClosed, ASK_AGAIN_MS);
    }
  }

  #ownEvidence(): string | null | false {
    const { clock, control, gossip } = this.#node;
    const isJoining = gossip
      .members()
      .some(
        ({ id, state, meta }) =>
          state === "alive" &&
          meta.clusterId === null &&
          meta.weight > 0 &&
          control.map !== null &&
          findMember(control.map, id) === null &&
          !control.isRemoved(id),
      );
    if (isJoining || control.isAdmitting) return "a node is joining";
    if (this.#survey.seeds.isEmpty) return null;
    if (!this.#isLooking && clock.nowMs() - this.#lookup.endedAtMs >= LOOKUP_PAUSE_MS) this.#lookUp();
    const { evidence, beganAtMs } = this.#lookup;
    return evidence ?? (this.#isLooking && clock.nowMs() - beganAtMs < LOOKUP_WAIT_MS ? false : null);
  }

  #lookUp(): void {
    const { clock, log } = this.#node;
    this.#isLooking = true;
    this.#lookup.beganAtMs = clock.nowMs();
    void this.#askSeeds()
      .catch((error: unknown) => {
        log("error", `failed to look for starting nodes: ${String(error)}`);
        return null;
      })
      .then((evidence) => {
        this.#lookup = { ...this.#lookup, evidence, endedAtMs: clock.nowMs() };
        this.#isLooking = false;
      });
  }

  async #askSeeds(): Promise<string | null> {
    // Pending nodes are requested first, so that one which begins to run between the two requests is not missed.
    if (await this.#survey.poller?.hasPending()) return "a seed provider reports a pending node";
    await this.#survey.refresh();
    const { calls, clock, control } = this.#node;
    const members = new Set(control.map?.members.map(({ address }) => formatAddress(address)));
    const added = [...(this.#listed ?? [])]
      .filter(
        ([text, { untilMs }]) => clock.nowMs() < untilMs && !members.has(text) && !this.#usedAtMs.has(text),
      )
      .slice(0, PROBED_MAX);
    const found = await Promise.all(added.map(([, { address }]) => probe(calls, address, PROBE_TIMEOUT_MS)));
    // The seeds may list a member under an address that it does not advertise, or a member of another cluster.
    const [text] =
      added[found.findIndex((each) => each.type !== "node" || each.remote.clusterId === null)] ?? [];
    return text === undefined ? null : `${text} has been added to the seeds`;
  }
}
