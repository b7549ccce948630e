/** Which member cluster clients are sent to for each slot, and the part of a SCAN that follows from it. */
import { keyOf } from "../../base/databases.ts";
import { slotOf } from "../../base/slots.ts";
import type { AdminApi } from "../../contracts/admin-api.ts";
import type { RequestApi } from "../../contracts/request-api.ts";
import type { MemberStatus } from "../../contracts/status.ts";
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

/**
 * Living members with an open Redis port, and the slots for which they are asked. Where shards are ranges of slots it is the leader of each; while nobody
 * knows it, any other.
 */
export function rangesOf({ admin, shardApi }: Services): readonly SlotRange<MemberStatus>[] {
  const living = admin
    .members()
    .filter(({ state, respPort }) => respPort !== 0 && (state === "alive" || state === "suspect"))
    .sort((left, right) => (left.nodeId < right.nodeId ? -1 : 1));
  // There are no leaders, and no shard map, until the node belongs to a cluster.
  const leaders = living.length === 0 ? [] : admin.leaders();
  if (leaders.length === 0 || shardApi.shardMap.hashName === "xxhash64") return spreadSlots(living);
  const byId = new Map(living.map((member) => [member.nodeId, member]));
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
  const { scanScope } = client.services.settings;
  if (scanScope === "cluster" || (scanScope === "auto" && !client.knowsSlots)) return null;
  const own = rangesOf(client.services).filter(({ owner }) => owner.self);
  if (isFirstPage) client.scannedSlots = own;
  const ranges = [...own, ...client.scannedSlots];
  // No client is sent here for any slot, as to a read replica.
  if (ranges.length === 0) return null;
  return (key) => {
    const slot = slotOf(keyOf(key));
    return ranges.some(({ first, last }) => first <= slot && slot <= last);
  };
}
