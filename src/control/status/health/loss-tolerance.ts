/** Describes which losses the cluster can take, for `crema status` and the dashboard. */
// @public
import type { CapacityStatus, LossOutcome } from "../../../fleet/cluster/capacity/capacity-status.ts";

const OUTCOMES: Readonly<Record<LossOutcome, string>> = {
  safe: "yes",
  "no-room": "no, the other machines lack the memory for its replicas",
  "no-majority": "no, some shards or the system group would have no majority",
};

/** Answers "can lose a machine", with the reason for a no. */
export function machineLossText({ machines, hosts, machineLoss }: CapacityStatus): string {
  return hosts === 1 && machines.length > 1 ? "no, all members share one host" : OUTCOMES[machineLoss];
}

/** Answers "can lose a zone". Returns null for a cluster without zones. */
export function zoneLossText({ zoneLoss }: CapacityStatus): string | null {
  return zoneLoss === null ? null : OUTCOMES[zoneLoss];
}
