/** Asks the members for their usage and limits: regularly on the leader of the system group, and on demand elsewhere. */

import type { Gossip } from "../../../consensus/host/gossip.ts";
import { RETRY_MS } from "../../../foundation/base/backoff.ts";
import type { NodeId } from "../../../foundation/base/ids.ts";
import type { Clock } from "../../../foundation/ports/clock.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import { type ClusterMap, findMember } from "../cluster-map.ts";
import { holdersIn } from "../holders.ts";
import { type FleetUsage, fleetUsage } from "./fleet-usage.ts";
import { type FleetTrends, MEMBER_USAGE, type MemberUsage } from "./member-usage.ts";

const USAGE = defineQuery("node.usage", { response: MEMBER_USAGE });
const POLL_MS = 2_000;
/** After the members have changed, placement waits this long for one that has never reported. */
const FIRST_REPORT_MS = 3_000;

export interface UsagePollDeps {
  readonly clock: Clock;
  readonly calls: Rpc;
  readonly gossip: Pick<Gossip, "member">;
  /** Returns the trends of the fleet while this node leads the system group. */
  readonly trends: () => FleetTrends | undefined;
}

interface Poll {
  readonly atMs: number;
  readonly map: ClusterMap;
  readonly usage: FleetUsage;
}

/** Reports the usage of this node, and gathers that of the other members. */
export class UsagePoll {
  readonly #self: NodeId;
  readonly #deps: UsagePollDeps;
  #own: (() => MemberUsage) | null = null;
  #last: Poll | null = null;
  #isPolling = false;

  constructor(self: NodeId, deps: UsagePollDeps) {
    this.#self = self;
    this.#deps = deps;
  }

  /** Reports `own` as the usage of this node. */
  serve(own: () => MemberUsage): void {
    const report = (): MemberUsage => ({ ...own(), trends: this.#deps.trends() });
    this.#own = report;
    this.#deps.calls.handle(USAGE, report);
  }

  /** Returns the current usage of the fleet. A member that does not respond is omitted, unless `earlier` has its report. */
  async gather(map: ClusterMap, earlier?: FleetUsage): Promise<FleetUsage> {
    const members = new Map([...(earlier?.members ?? [])].filter(([node]) => findMember(map, node) !== null));
    // The replicas of a member that is gone say nothing about today's sizes.
    for (const [node, usage] of members)
      if (!this.#canAsk(node)) members.set(node, { ...usage, shards: new Map() });
    const others = holdersIn(map).filter(({ nodeId }) => nodeId !== this.#self && this.#canAsk(nodeId));
    await Promise.allSettled(
      others.map(async ({ nodeId }) => members.set(nodeId, await this.#deps.calls.call(nodeId, USAGE, null))),
    );
    if (this.#own !== null) members.set(this.#self, this.#own());
    return fleetUsage(map, members);
  }

  /** Returns the usage to plan `map` with, or null while it is outdated or incomplete. Starts a due poll, then calls `onPolled`. */
  forPlanning(map: ClusterMap, membersChangedAtMs: number, onPolled: () => void): FleetUsage | null {
    const nowMs = this.#deps.clock.nowMs();
    const last = this.#last;
    const isCurrent = last !== null && last.atMs >= membersChangedAtMs && isSamePhase(last.map, map);
    const isAwaited = ({ nodeId }: { nodeId: NodeId }) =>
      this.#canAsk(nodeId) && !last?.usage.members.has(nodeId);
    const waits = nowMs - membersChangedAtMs < FIRST_REPORT_MS && holdersIn(map).some(isAwaited);
    if (!this.#isPolling && (!isCurrent || nowMs - last.atMs >= (waits ? RETRY_MS.urgent : POLL_MS))) {
      this.#isPolling = true;
      void this.gather(map, last?.usage).then((usage) => {
        this.#last = { atMs: nowMs, map, usage };
        this.#isPolling = false;
        onPolled();
      });
    }
    return isCurrent && !waits ? last.usage : null;
  }

  /** Whether `node` can be polled. A node unknown to gossip can, because the map may list a new member first. */
  #canAsk(node: NodeId): boolean {
    const state = this.#deps.gossip.member(node)?.state;
    return state !== "dead" && state !== "left";
  }
}

/** Whether a poll is still valid. A split changes the sizes of all shards, and the end of a pause releases many moves at once. */
function isSamePhase(before: ClusterMap, now: ClusterMap): boolean {
  return (
    before.shardCount === now.shardCount &&
    before.split?.isDoubling === now.split?.isDoubling &&
    before.split?.mergePhase === now.split?.mergePhase &&
    before.settings.rebalancePaused === now.settings.rebalancePaused
  );
}
