/** Computes how full the machines are, which failures the cluster can take, and which goals of placement lack memory. */

import type { GroupId, NodeId } from "../../../foundation/base/ids.ts";
import { shardsOf } from "../../../foundation/sharding/shard-map.ts";
import type { Fit } from "../../placement/limited-replicas.ts";
import { addUsage, NO_USAGE, type Usage } from "../../placement/usage.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { FleetSnapshot, type MissingCopies } from "../fleet-snapshot.ts";
import type { GroupReport } from "../group-report.ts";
import { holdersIn } from "../holders.ts";
import { hostOf, machineAddress, machineCount, machineOf, machineOfNode } from "../machine-members.ts";
import type { FleetUsage } from "./fleet-usage.ts";

/** The data on one machine, over all its replicas and workers. */
export interface MachineUsage {
  /** The node id, or the id that the workers of the machine share. */
  readonly machine: string;
  /** Accounted bytes, as `maxMemoryBytes` counts them. */
  readonly bytes: number;
  /** The configured limit, or what the memory of the machine allows if that is less. It is null if there is no limit. */
  readonly bytesMax: number | null;
  readonly keys: number;
  /** The maximum number of keys, or null if there is no limit. */
  readonly keysMax: number | null;
}

/**
 * The worst result of a failure. `no-majority`: some group would stop. `no-room`: all groups would continue, but the lost replicas
 * would not fit within the limits of the other machines.
 */
export type LossOutcome = "safe" | "no-room" | "no-majority";

/** An estimate of the data that would exceed the limits of the machines, counted once. A full cache evicts it; other clusters keep fewer copies. */
export interface ExcessData {
  readonly bytes: number;
  readonly keys: number;
}

/** The memory of a cluster, and its reserves. */
export interface CapacityStatus {
  /** The machines that responded. */
  readonly machines: readonly MachineUsage[];
  /** The number of different hosts that the members advertise. */
  readonly hosts: number;
  /** The result of losing any one host, with all members on it. */
  readonly machineLoss: LossOutcome;
  /** The most data that would not fit after the loss of one host. Absent if all would fit. */
  readonly machineLossExcess?: ExcessData;
  /** The result of losing any one zone, or null if no member has a zone. */
  readonly zoneLoss: LossOutcome | null;
  /** The copies that no machine has the memory for. Absent if there are none. */
  readonly missingCopies?: MissingCopies;
  /** Human-readable goals of placement that cannot be met for lack of memory. */
  readonly unmetGoals: readonly string[];
}

type Reports = ReadonlyMap<GroupId, GroupReport>;
/** The machines of each host or zone. */
type Domains = ReadonlyMap<string, ReadonlySet<NodeId>>;

/** Computes the capacity of the cluster. Relies only on the machines in `usage`, because the others have not responded. */
export function capacityStatus(map: ClusterMap, usage: FleetUsage, reports: Reports): CapacityStatus {
  const used = new Map<NodeId, Usage>();
  const zones = new Map<string, Set<NodeId>>();
  const hosts = new Map<string, Set<NodeId>>();
  for (const member of holdersIn(map)) {
    const machine = machineOf(member);
    const host = hostOf({ ...member, address: machineAddress(map, member) });
    hosts.set(host, (hosts.get(host) ?? new Set<NodeId>()).add(machine));
    zones.set(member.zone, (zones.get(member.zone) ?? new Set<NodeId>()).add(machine));
    const shards = usage.members.get(member.nodeId)?.shards.values();
    if (shards !== undefined) used.set(machine, [...shards].reduce(addUsage, used.get(machine) ?? NO_USAGE));
  }
  const fleet = new FleetSnapshot({
    map,
    usage,
    reports,
    isUp: (node) => usage.machines.has(machineOfNode(map, node)),
  });
  const { plan, missingCopies } = fleet;
  const fitsOf = (domains: Domains): readonly Fit[] =>
    plan.fitsAfter([...domains.values()].map((lost) => [...lost]));
  const worstOf = (domains: Domains, fits: readonly Fit[]): LossOutcome => {
    if (!keepsMajorities(fleet, [...domains.values()])) return "no-majority";
    return fits.some((fit) => fit.missing.length > 0 || excessOf(fit) !== null) ? "no-room" : "safe";
  };
  const hostFits = fitsOf(hosts);
  const [excess] = hostFits
    .flatMap((fit) => excessOf(fit) ?? [])
    .sort((left, right) => right.bytes - left.bytes);
  const finite = (limit = Number.POSITIVE_INFINITY) => (Number.isFinite(limit) ? Math.floor(limit) : null);
  return {
    machines: [...used].map(([machine, { bytes, entries }]) => {
      const limit = usage.machines.get(machine)?.limit;
      return {
        machine,
        bytes,
        bytesMax: finite(limit?.bytes),
        keys: entries,
        keysMax: finite(limit?.entries),
      };
    }),
    hosts: hosts.size,
    machineLoss: worstOf(hosts, hostFits),
    ...(excess === undefined ? {} : { machineLossExcess: excess }),
    zoneLoss: holdersIn(map).some(({ zone }) => zone !== "") ? worstOf(zones, fitsOf(zones)) : null,
    ...(missingCopies === null ? {} : { missingCopies }),
    unmetGoals: unmetGoals(fleet),
  };
}

/** Returns the goals that placement cannot meet for lack of memory. Returns none while the limit of some machine is unknown. */
export function unmetGoals(fleet: FleetSnapshot): readonly string[] {
  if (fleet.unreported.length > 0) return [];
  const { map, plan } = fleet;
  const { unmet, shards, overfilling, displaced } = plan;
  // A plan with displaced replicas covers only the repair.
  if (displaced.size > 0) return [];
  const blocked = shards.filter(
    (row, shard) => !overfilling.has(shard) && !fleet.hasRoomFor(shard, row, false),
  ).length;
  const ofShards = (count: number): string => `${count} of ${map.shardCount} shards`;
  const goals = [
    ...(unmet.copies > 0 ? [`to keep all copies of ${ofShards(unmet.copies)}`] : []),
    ...(unmet.zones > 0 ? [`to spread ${ofShards(unmet.zones)} over the zones`] : []),
    ...(unmet.limits > 0
      ? [`to keep ${unmet.limits} of ${machineCount(holdersIn(map))} machines below their limits`]
      : []),
  ];
  if (goals.length === 0 && unmet.balance + blocked > 0) goals.push("to balance the replicas");
  // The cluster is already making room, so the operator need not act.
  if (goals.length > 0 && fleet.isMakingRoom) return [];
  return goals.map((goal) => `not enough memory ${goal}: add machines or raise their limits`);
}

/** Whether every group has a majority of voters that keep up, without any one of the failure `domains`. */
function keepsMajorities(fleet: FleetSnapshot, domains: readonly ReadonlySet<NodeId>[]): boolean {
  const domainOf = new Map(
    domains.flatMap((domain) => [...domain].map((machine) => [machine, domain] as const)),
  );
  const { map } = fleet;
  return shardsOf(map).allGroups.every((group) =>
    fleet.toleratesLoss(group, (node) => domainOf.get(machineOfNode(map, node))),
  );
}

/** Returns the amount of data that would not fit, rounded up, or null if everything fits. */
export function excessOf({ excess }: Fit): ExcessData | null {
  const [bytes, keys] = [Math.ceil(excess.bytes), Math.ceil(excess.entries)];
  return bytes + keys > 0 ? { bytes, keys } : null;
}
