/**
 * What follows from a status alone is found out once: a large cluster takes long to look through, and the page is drawn often.
 */

import { type MachineStatus, machinesIn } from "../src/control/status/machine-status.ts";
import { labelsOf } from "../src/control/status/node-labels.ts";
import type { ClusterStatus } from "../src/index.ts";

export function remembered<Found>(
  findOut: (status: ClusterStatus) => Found,
): (status: ClusterStatus) => Found {
  let last: { readonly status: ClusterStatus; readonly found: Found } | null = null;
  return (status) => {
    if (last?.status !== status) last = { status, found: findOut(status) };
    return last.found;
  };
}

/** The machines, and the machine of each member. */
export const fleetIn = remembered((status) => {
  const machines = machinesIn(status.members);
  const byMember = new Map<string, MachineStatus>(
    machines.flatMap((machine) => machine.workers.map(({ nodeId }) => [nodeId, machine] as const)),
  );
  return { machines, machineIdOf: (nodeId: string): string => byMember.get(nodeId)?.id ?? nodeId, byMember };
});

/** What machines and their workers are called: by their names, else by their addresses. The beginning of the id distinguishes equal names. */
export const namesIn = remembered((status) => {
  const labels = labelsOf(status);
  const { machines } = fleetIn(status);
  const plain = machines.map(({ first, workers: [lowest = first] }) => lowest.name || lowest.address);
  const names = new Map<string, string>();
  for (const [at, { id, workers }] of machines.entries()) {
    const given = plain[at] ?? "";
    const name =
      plain.indexOf(given) === plain.lastIndexOf(given) ? given : `${given} (${labels.shortId(id)})`;
    for (const { nodeId, worker } of workers)
      names.set(nodeId, workers.length > 1 ? `${name}/${worker?.number}` : name);
    names.set(id, name);
  }
  return {
    of: (nodeId: string): string => names.get(nodeId) ?? `former member ${labels.shortId(nodeId)}`,
    /** Replaces the node ids in `text`. `former`: names of nodes that may no longer be members. */
    within: (text: string, former: Readonly<Record<string, string>> = {}): string =>
      text.replace(/\b[0-9a-f]{16}\b/g, (id) => names.get(id) ?? former[id] ?? id),
  };
});

export const troublesIn = remembered((status) => {
  const names = namesIn(status);
  return status.problemList.map((problem) => ({
    ...problem,
    text: withoutRepeatedAddress(names.within(problem.text)),
  }));
});

/** Omits the address of a member that is named by it. */
export function withoutRepeatedAddress(text: string): string {
  return text.replace(/((?:^| )(\S+)(?: joined)?) at \2(?=[,:]? |$)/g, "$1");
}
