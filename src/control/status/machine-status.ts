/** The members of a status by machine: the workers of `crema-node --workers` are shown and addressed as one node. */
// @public
import type { MemberStatus } from "../../servers/admin/status.ts";

export interface MachineStatus {
  /** The machine id, or the node id of a member without workers. */
  readonly id: string;
  /** The worker that stands for the machine: the first that is alive, or else the first. */
  readonly first: MemberStatus;
  readonly workers: readonly MemberStatus[];
}

export function machineIdOf({ nodeId, worker }: MemberStatus): string {
  return worker?.machine ?? nodeId;
}

export function machinesIn(members: readonly MemberStatus[]): readonly MachineStatus[] {
  return [...new Set(members.map(machineIdOf))].flatMap((id) => {
    const workers = members
      .filter((member) => machineIdOf(member) === id)
      .sort((left, right) => (left.worker?.number ?? 0) - (right.worker?.number ?? 0));
    const first = workers.find(({ state }) => state === "alive") ?? workers[0];
    return first === undefined ? [] : { id, first, workers };
  });
}

/** Returns the node ids on the machine of `nodeId`. */
export function workersWith(members: readonly MemberStatus[], nodeId: string): readonly string[] {
  const machine = machinesIn(members).find(({ workers }) =>
    workers.some((worker) => worker.nodeId === nodeId),
  );
  return machine?.workers.map((worker) => worker.nodeId) ?? [nodeId];
}
