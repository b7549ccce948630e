/** Assigns the slots to members for cluster clients, and limits their SCAN to the slots of this node. */
import { keyOf } from "../../../foundation/base/databases.ts";
import { type NodeId, nodeId } from "../../../foundation/base/ids.ts";
import { slotOf } from "../../../foundation/base/slots.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import type { AdminApi } from "../../admin/admin-api.ts";
import type { MemberStatus } from "../../admin/status.ts";
import type { ServerSettings } from "../server-settings.ts";
import { rangesOfShards, type SlotRange, spreadSlots } from "./slots.ts";

interface Services {
  readonly admin: AdminApi;
  readonly shardApi: RequestApi;
  readonly settings: ServerSettings;
}

interface ScanningClient {
  readonly services: Services;
  readonly knowsSlots: boolean;
  scannedSlots: readonly { readonly first: number; readonly last: number }[];
}

/** This member, and the other workers of its machine. */
export function workersOfSelf(members: readonly MemberStatus[]): readonly NodeId[] {
  const machine = members.find(({ self }) => self)?.worker?.machine;
  const own = members.filter(
    ({ self, worker }) => self || (machine !== undefined && worker?.machine === machine),
  );
  return own.map(({ nodeId }) => nodeId);
}

/** Maps node ids to the nodes that cluster clients see. A machine's workers share a Redis port, so they are one node with its id. */
export function asMachines(members: readonly MemberStatus[]): ReadonlyMap<NodeId, MemberStatus> {
  const own = workersOfSelf(members);
  const machines = new Map<string, MemberStatus>();
  const machineOf = (member: MemberStatus): MemberStatus => {
    if (member.worker === undefined) return member;
    const { machine } = member.worker;
    const found = machines.get(machine) ?? {
      ...member,
      nodeId: nodeId(machine),
      self: own.includes(member.nodeId),
    };
    machines.set(machine, found);
    return found;
  };
  const byNumber = members.toSorted(
    (left, right) => (left.worker?.number ?? 0) - (right.worker?.number ?? 0),
  );
  return new Map(byNumber.map((member) => [member.nodeId, machineOf(member)]));
}

/**
 * Assigns the slots to the live members that have an open Redis port. If shards are slot ranges, each range goes to its shard's
 * leader, or to any member while the leader is unknown.
 */
export function rangesOf({ admin, shardApi }: Services): readonly SlotRange<MemberStatus>[] {
  const byId = asMachines(
    admin
      .members()
      .filter(({ state, respPort }) => respPort !== 0 && (state === "alive" || state === "suspect")),
  );
  const living = [...new Set(byId.values())].sort((left, right) => (left.nodeId < right.nodeId ? -1 : 1));
  // There are no leaders, and no shard map, until the node belongs to a cluster.
  const leaders = living.length === 0 ? [] : admin.leaders();
  if (leaders.length === 0 || shardApi.shardMap.hashName === "xxhash64") return spreadSlots(living);
  return rangesOfShards(shardApi.shardMap, (shard) => {
    const leader = leaders[shard] ?? null;
    return (
      (leader === null ? undefined : byId.get(leader)) ?? (living[shard % living.length] as MemberStatus)
    );
  });
}

/**
 * Selects the keys that a SCAN of `client` returns; null: all. A cluster client scans every primary, so each returns only the keys of its slots.
 * Those that it had when the scan began are included, so that a change of the slots repeats keys rather than hiding them.
 */
export function scanFilter(client: ScanningClient, isFirstPage: boolean): ((key: string) => boolean) | null {
  const { services } = client;
  const { scanScope, clusterEnabled } = services.settings;
  if (clusterEnabled === "no") return null;
  if (scanScope === "cluster" || (scanScope === "auto" && !client.knowsSlots)) return null;
  const own = rangesOf(services).filter(({ owner }) => owner.self);
  if (isFirstPage) client.scannedSlots = own;
  const ranges = [...own, ...client.scannedSlots];
  // This node serves no slots, for example because it is a read replica.
  if (ranges.length === 0) return null;
  return (key) => {
    const slot = slotOf(keyOf(key));
    return ranges.some(({ first, last }) => first <= slot && slot <= last);
  };
}
