/**
 * What keeps members from doing their part, in a word for programs and a reason for people. A node knows this of itself. Of the others
 * gossip tells only that one should not lead, and then that one is asked.
 */

import { repairStateOf } from "../../../fleet/cluster/settings/repair-state.ts";
import { isRestoring, RESTORING, withObstacle } from "../../../fleet/cluster/settings/restore-state.ts";
import type { Member, StandingView } from "../../../fleet/member/member.ts";
import type { GroupId, NodeId } from "../../../foundation/base/ids.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineQuery, noResponse } from "../../../network/transport/call.ts";
import type { ShardService } from "../../../requests/replica/shard-service.ts";
import {
  MEMBER_TROUBLES,
  type MemberTrouble,
  type MemberTroubleKind,
} from "../../../servers/admin/status.ts";
import { missingDataMembers } from "./data-members.ts";

/** A member, and what may keep it from serving. */
export interface ServingMember extends Member {
  readonly shards?: Pick<ShardService, "writeHold">;
  readonly standing: StandingView;
  readonly membership: { readonly waitingFor: string };
  readonly otherClusters: { readonly refusal: string | null };
  readonly splitWatch: { mayLackLeader(group: GroupId): boolean };
  readonly knownLeaders: { mayBeTransferring(group: GroupId): boolean };
  readonly router?: { readonly refusal: string | null };
}

const TROUBLE = defineQuery("node.trouble", {
  response: wire.nullable(wire.row({ kind: wire.oneOf(MEMBER_TROUBLES, "hands-over"), reason: wire.string })),
});
const REASON_CHARACTERS_MAX = 1_000;

/** The trouble of a member that gives no reason for declining leadership. */
const UNSAID: MemberTrouble = Object.freeze({
  kind: "hands-over",
  reason: "the node is transferring leadership: its disk is full or stalled, or it is about to stop",
});

/** Returns why `node` should get no request at all, whatever the other members do, or null. */
export function totalHindrance(node: ServingMember): MemberTrouble | null {
  if (node.lifecycle.isClosed) return trouble("stopping", "the node is closed");
  if (node.lifecycle.isEnding) return trouble("stopping", "the node is leaving");
  if (node.standing.isRemoved)
    return trouble("removed", "the cluster has removed this node: restart it to join again under a new id");
  if (node.standing.storeFailure !== null)
    return trouble(
      "store-failed",
      `log store failed (${node.standing.storeFailure.message}); writes are refused until restart`,
    );
  if (node.control.map === null) return trouble("waiting", node.membership.waitingFor);
  if (node.otherClusters.refusal !== null) return trouble("barred", node.otherClusters.refusal);
  if (!node.control.isListed)
    return trouble("waiting", "the cluster does not list this node as a member yet");
  const missing = missingDataMembers(node);
  if (missing !== null) return trouble("waiting", missing);
  if (isRestoring(node.control.map))
    return trouble("waiting", withObstacle(node.router?.refusal ?? RESTORING, node.control.map));
  return null;
}

/** Returns why `node` cannot serve every request, whatever the other members do, or null if it can. */
export function ownHindrance(node: ServingMember): MemberTrouble | null {
  const total = totalHindrance(node);
  // A full disk may be the reason why the node is waiting.
  if (total !== null && total.kind !== "waiting" && total.kind !== "barred") return total;
  const { diskFull, takesRemovals } = node.standing;
  if (diskFull !== null)
    return trouble(
      "disk-full",
      `${diskFull}: read-only${takesRemovals ? ", except for deletions," : ""} until space is freed`,
    );
  if (total !== null || node.control.map === null) return total;
  if (node.shards?.writeHold === "unknown")
    return trouble("waiting", "the store's backups have not begun yet");
  const { size } = repairStateOf(node.control.map.shared).closed;
  if (size > 0)
    return trouble("waiting", withObstacle(`${size} recovered shards are being refilled`, node.control.map));
  const failed = [...node.groups.failedGroups];
  if (failed.length > 0)
    return trouble("groups-failed", `groups ${failed.join(", ")} stopped on a broken invariant`);
  return null;
}

export class MemberTroubles {
  readonly #node: ServingMember;

  constructor(node: ServingMember) {
    this.#node = node;
    node.calls.handle(TROUBLE, () => this.own());
  }

  /** null: this node does its part. */
  own(): MemberTrouble | null {
    const hindrance = ownHindrance(this.#node);
    if (hindrance !== null || !this.#node.standing.diskStalled) return hindrance;
    return trouble(
      "disk-stalled",
      "disk writes are stalled for a second or more: the node leads no shards until they resume",
    );
  }

  /** Of all living members that have one, this node among them. */
  async gather(): Promise<ReadonlyMap<NodeId, MemberTrouble>> {
    const found = new Map<NodeId, MemberTrouble>();
    const { nodeId: self, gossip, control } = this.#node;
    const own = this.own();
    if (own !== null) found.set(self, own);
    const listed = new Set((control.map?.members ?? []).map(({ nodeId }) => nodeId));
    const reluctant = gossip
      .members()
      .filter(({ id, state, meta }) => id !== self && state === "alive" && meta.reluctant && listed.has(id));
    await Promise.all(
      reluctant.map(async ({ id }) => {
        const told = await this.#node.calls.call(id, TROUBLE, null).catch(noResponse);
        if (told === undefined) found.set(id, UNSAID);
        else if (told !== null)
          found.set(id, trouble(told.kind, told.reason.slice(0, REASON_CHARACTERS_MAX)));
      }),
    );
    return found;
  }
}

function trouble(kind: MemberTroubleKind, reason: string): MemberTrouble {
  return { kind, reason };
}
