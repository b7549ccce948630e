/**
 * Real nodes of ours, as one settled cluster.
 */
import { join } from "node:path";
import { waitUntil } from "../wait-until.ts";
import type { Cluster } from "./cluster.ts";
import { CremaProcess } from "./crema-process.ts";
import { missingToSettle } from "./settled.ts";

const SETTLED_WITHIN_MS = 60_000;

export interface CremaOptions {
  readonly nodes: number;
  readonly shards: number | "auto";
  /** Every node gets a folder in this one and syncs each write; null: memory only. */
  readonly dataDirectory: string | null;
  /** The first node writes a profile of its processor time, and its log with a line for every collection of garbage, here; null: it does not. */
  readonly profileDirectory: string | null;
  /** Further flags of every node. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Further flags of each single node, in the order of their start. */
  readonly nodeFlags?: readonly Readonly<Record<string, string>>[];
  /** @see CremaProcess.takeCounts */
  readonly counts?: "calls" | "copies";
  /** Garbage can be collected when it is wanted. @see CremaProcess.collected */
  readonly collects?: boolean;
  /** The built checkout whose program runs. Default: this one. */
  readonly checkout?: string;
  /** The folders of the control groups in which the nodes start, in their order. */
  readonly controlGroups?: readonly string[];
  /** Receives each line of the nodes' logs. */
  readonly onLine?: (line: string) => void;
  /** @see ProcessOptions.serverCa */
  readonly serverCa?: string;
}

export interface CremaCluster extends Cluster {
  readonly nodes: readonly CremaProcess[];
}

/** Returns no flag for "off", because earlier releases do not know the option. */
export function leaseFlags(readLeases: boolean): Readonly<Record<string, string>> {
  return readLeases ? { "read-leases": "true" } : {};
}

export async function startCrema({
  nodes: count,
  shards,
  dataDirectory,
  profileDirectory,
  flags = {},
  nodeFlags = [],
  controlGroups = [],
  ...processOptions
}: CremaOptions): Promise<CremaCluster> {
  const flagsOf = (number: number): Readonly<Record<string, string>> => ({
    shards: String(shards),
    ...flags,
    ...nodeFlags[number - 1],
    ...(dataDirectory === null ? {} : { "data-dir": join(dataDirectory, `node-${number}`), fsync: "always" }),
  });
  const nodes: CremaProcess[] = [];
  const close = async () => {
    await Promise.all(nodes.map(({ server }) => server.stop()));
  };
  try {
    const first = new CremaProcess("node 1", flagsOf(1), {
      ...processOptions,
      profileDirectory,
      controlGroup: controlGroups[0],
    });
    nodes.push(first);
    const { cluster } = await first.untilReady();
    for (let number = 2; number <= count; number++)
      nodes.push(
        new CremaProcess(
          `node ${number}`,
          { ...flagsOf(number), seed: cluster },
          { ...processOptions, controlGroup: controlGroups[number - 1] },
        ),
      );
    await Promise.all(nodes.map((node) => node.untilReady()));
    await waitUntil("the cluster is settled", SETTLED_WITHIN_MS, async () =>
      missingToSettle(await first.status(), count),
    );
    return {
      nodes,
      ports: nodes.map((node) => node.respPort),
      status: () => first.status(),
      clusterPorts: nodes.map(({ ready }) => Number(ready.cluster.split(":").at(-1))),
      httpPorts: nodes.map(({ ready }) => Number(ready.http.split(":").at(-1))),
      pids: nodes.map(({ server }) => server.pid),
      inside: null,
      expectRunning: () => nodes.forEach(({ server }) => void server.expectRunning()),
      close,
    };
  } catch (error) {
    await close();
    throw error;
  }
}
