/**
 * Which members answer the Sentinel protocol, and which of them should get clients. A node reports its port and state to each member once
 * per change, and never polls. Gossip and the links supply liveness. The result is only advice: every member serves every key.
 */

import type { MapMember } from "../../../fleet/cluster/cluster-map.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineCall } from "../../../network/transport/call.ts";
import type { KnownSentinel, SentinelApi, SentinelView } from "../../admin/sentinel-api.ts";

/** How long a node may be unready before clients are moved. Every node is briefly unready during an election. */
const UNREADY_GRACE_MS = 3_000;
/** Members that were lost within this time of each other are presumed to be behind the same partition. */
const SAME_PARTITION_MS = 15_000;

/** The states that a member reports. A `degraded` node was ready before, but no longer is. */
const STATES = ["starting", "ready", "degraded", "leaving"] as const;
type State = (typeof STATES)[number];

/** Tells a member the state of this Sentinel port. The response says whether the report was accepted. */
const REPORT = defineCall("node.sentinel", {
  request: wire.row({
    id: wire.nodeId,
    boot: wire.string,
    name: wire.string,
    port: wire.number,
    state: wire.oneOf(STATES),
    runId: wire.string,
  }),
  response: wire.flag,
  isRepeatable: true,
  timeoutMs: 1_000,
});

interface Report {
  readonly boot: string;
  readonly port: number;
  readonly runId: string;
  readonly state: State;
  /** When gossip last had the member as alive. */
  aliveAtMs: number;
}

interface Candidate extends KnownSentinel {
  /** The reported state, or `unknown` if the member has no Sentinel port for this name. */
  readonly state: State | "unknown";
  readonly liveness: string;
  /** Whether the member's link or disk is slow. A slow event loop does not count, because moving its clients would move the cause. */
  readonly isSlow: boolean;
  readonly aliveAtMs: number;
}

export class SentinelDirectory implements SentinelApi {
  readonly #node: Member;
  readonly #reports = new Map<string, Report>();
  /** What each member has acknowledged, with its boot nonce. */
  readonly #sent = new Map<string, string>();
  readonly #inFlight = new Set<NodeId>();
  #readyAtMs: number | null = null;

  constructor(node: Member) {
    this.#node = node;
    node.calls.handle(REPORT, ({ id, name, ...report }) => {
      if (node.options.sentinelPort === null || name !== node.options.sentinelName) return true;
      // The sender repeats its report until this node's map lists it.
      if (!node.control.map?.members.some(({ nodeId }) => nodeId === id)) return false;
      this.#reports.set(id, { ...report, aliveAtMs: node.clock.nowMs() });
      return true;
    });
  }

  refresh(port: number, isReady: boolean, runId: string): SentinelView {
    const { nodeId, boot, control, clock } = this.#node;
    const members = control.map?.members ?? [];
    const own = { boot, port, runId, state: this.#ownState(isReady), aliveAtMs: clock.nowMs() };
    this.#reports.set(nodeId, own);
    const listed = new Set<string>(members.map((member) => member.nodeId));
    for (const table of [this.#reports, this.#sent])
      for (const id of table.keys()) if (!listed.has(id)) table.delete(id);
    for (const member of members) if (member.nodeId !== nodeId) this.#send(member.nodeId, own);

    const all = members.map((member) => this.#candidateOf(member));
    const primaries = primariesOf(all);
    const running = all.filter(
      ({ state, liveness }) =>
        state !== "leaving" && state !== "unknown" && (liveness === "alive" || liveness === "suspect"),
    );
    return {
      primaries: byMachine(primaries),
      sentinels: byMachine(
        [...running, ...primaries].filter(({ isSelf, sentinelPort }) => !isSelf && sentinelPort !== 0),
      ),
      known: knownOf(all),
    };
  }

  #ownState(isReady: boolean): State {
    const nowMs = this.#node.clock.nowMs();
    if (this.#node.lifecycle.isEnding) return "leaving";
    if (isReady) this.#readyAtMs = nowMs;
    if (this.#readyAtMs === null) return "starting";
    return nowMs - this.#readyAtMs < UNREADY_GRACE_MS ? "ready" : "degraded";
  }

  #send(peer: NodeId, { boot, port, runId, state }: Report): void {
    const { nodeId, gossip, options, log } = this.#node;
    const member = gossip.member(peer);
    if (member?.state !== "alive") return;
    const content = `${member.meta.nonce} ${state}`;
    if (this.#sent.get(peer) === content || this.#inFlight.has(peer)) return;
    this.#sent.delete(peer);
    this.#inFlight.add(peer);
    void this.#node.calls
      .call(peer, REPORT, { id: nodeId, boot, name: options.sentinelName, port, state, runId })
      .then(
        (isAccepted) => isAccepted && this.#sent.set(peer, content),
        (error: unknown) =>
          log("debug", `sentinel report to node ${peer} will be repeated: ${String(error)}`),
      )
      .finally(() => this.#inFlight.delete(peer));
  }

  /** A closed link shows a killed process a second before gossip does. Celery gives up publishing in that time. */
  #livenessOf(member: NodeId): string {
    const { nodeId, gossip, links } = this.#node;
    if (member === nodeId) return "alive";
    const state = gossip.member(member)?.state ?? "dead";
    return state === "alive" && links.channel(member) === null ? "suspect" : state;
  }

  #candidateOf({ nodeId, boot, address, respPort, worker, state, slowness, zone }: MapMember): Candidate {
    const node = this.#node;
    const latest = this.#reports.get(nodeId);
    const report = latest?.boot === boot ? latest : undefined;
    const liveness = this.#livenessOf(nodeId);
    const nowMs = node.clock.nowMs();
    if (report !== undefined && liveness === "alive") report.aliveAtMs = nowMs;
    const current = state === "draining" ? "leaving" : (report?.state ?? "unknown");
    const id = worker?.machine ?? nodeId;
    return {
      id,
      host: address.host,
      ...(zone !== "" && node.groups.leases.isConfigured ? { zone } : {}),
      respPort,
      // A member that has restarted counts as down until it has reported again.
      sentinelPort: latest?.port ?? 0,
      runId: report?.runId ?? "",
      isDown: liveness !== "alive" || current === "leaving" || current === "unknown",
      silentMs: Math.round(nowMs - (latest?.aliveAtMs ?? nowMs)),
      isSelf: nodeId === node.nodeId || id === node.worker?.machine,
      state: current,
      liveness,
      isSlow: slowness !== undefined && slowness.cause !== "event-loop",
      aliveAtMs: report?.aliveAtMs ?? 0,
    };
  }
}

/** Returns the members that should get clients, which are those in the best state that any member has. */
function primariesOf(all: readonly Candidate[]): readonly Candidate[] {
  const alive = all.filter(({ liveness }) => liveness === "alive");
  const ready = alive.filter(({ state }) => state === "ready");
  const fast = ready.filter(({ isSlow }) => !isSlow);
  if (ready.length > 0) return fast.length > 0 ? fast : ready;
  // This node is in a minority. Its clients may well reach the members that it has lost.
  const lost = 2 * alive.length <= all.length ? all.filter(({ state }) => state === "ready") : [];
  const lostAtMs = Math.max(...lost.map(({ aliveAtMs }) => aliveAtMs));
  if (lost.length > 0) return lost.filter(({ aliveAtMs }) => lostAtMs - aliveAtMs < SAME_PARTITION_MS);
  // No node is ready, as when one shard has lost its majority. The other shards still serve.
  const degraded = alive.filter(({ state }) => state === "degraded");
  if (degraded.length > 0) return degraded;
  const isLeaving = all.some(({ isSelf, state }) => isSelf && state === "leaving");
  return isLeaving ? alive.filter(({ state, respPort }) => state === "unknown" && respPort !== 0) : [];
}

/** A machine is up while one of its workers is. A node without a disk returns under a new id, and replaces the member that had its address. */
function knownOf(all: readonly Candidate[]): readonly KnownSentinel[] {
  const downFirst = all
    .filter(({ sentinelPort }) => sentinelPort !== 0)
    .sort((left, right) => Number(right.isDown) - Number(left.isDown));
  return [
    ...new Map(byMachine(downFirst).map((each) => [`${each.host} ${each.sentinelPort}`, each])).values(),
  ];
}

/** Returns the last worker of each machine, because the workers of a machine share its ports. */
function byMachine(members: readonly KnownSentinel[]): readonly KnownSentinel[] {
  return [...new Map(members.map((member) => [member.id, member])).values()];
}
