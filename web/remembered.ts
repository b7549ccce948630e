/**
 * What follows from a status alone is found out once: a large cluster takes long to look through, and the page is drawn often.
 */
import { labelsOf } from "../cli/operator/node-labels.ts";
import { troublesOf } from "../cli/operator/status-trouble.ts";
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

/** What machines are called: by their names, else by their addresses. The beginning of the id distinguishes equal names. */
export const namesIn = remembered((status) => {
  const labels = labelsOf(status);
  const plain = status.members.map(({ name, address }) => name || address);
  const names = new Map<string, string>(
    status.members.map(({ nodeId }, at) => {
      const name = plain[at] ?? "";
      return [
        nodeId,
        plain.indexOf(name) === plain.lastIndexOf(name) ? name : `${name} (${labels.of(nodeId)})`,
      ];
    }),
  );
  return {
    of: (nodeId: string): string => names.get(nodeId) ?? `former member ${labels.of(nodeId)}`,
    /** Replaces the node ids in `text`. `former`: names of nodes that may no longer be members. */
    within: (text: string, former: Readonly<Record<string, string>> = {}): string =>
      text.replace(/\b[0-9a-f]{16}\b/g, (id) => names.get(id) ?? former[id] ?? id),
  };
});

export const troublesIn = remembered((status) => {
  const names = namesIn(status);
  return troublesOf(status, names.of).map(({ state, text }) => ({ state, text: names.within(text) }));
});
