/**
 * Several nodes on this machine as one thing that starts and stops: the first founds, the others are given it as seed.
 */
import type { ClusterStatus } from "../../src/index.ts";
import { derivedMemoryLimit } from "../../src/network/net/data-memory.ts";
import { CommandFailed } from "../command-failed.ts";
import { ClusterHttp } from "../operator/cluster-http.ts";
import { ChildNode } from "./child-node.ts";
import { chooseLocalPorts } from "./local-ports.ts";

const STATUS_TIMEOUT_MS = 2_000;
const MEBIBYTE = 1_024 ** 2;

/** The flags of `crema local` that concern the cluster. */
export interface LocalSettings {
  readonly clusterEnabled?: string | undefined;
  readonly preset?: string | undefined;
}

/** What the node that is started as number `index` is called. */
export function nodeName(index: number): string {
  return `node-${index + 1}`;
}

export class LocalCluster {
  readonly #nodes: ChildNode[] = [];
  #stopping = false;

  /** In the order of their start. */
  get nodes(): readonly ChildNode[] {
    return this.#nodes;
  }

  /** Starts `count` nodes and resolves once each is a member. Rejects with the words of the first that fails. */
  async start(count: number, { clusterEnabled, preset }: LocalSettings = {}): Promise<void> {
    const ports = await chooseLocalPorts(count);
    // The nodes share this machine, so none of them may derive its limit from all of the memory.
    const bytes = derivedMemoryLimit({ workers: count, hasDisk: false, isEmbedded: true }) / count;
    const further = preset === undefined ? {} : { preset, "max-memory": `${Math.ceil(bytes / MEBIBYTE)}mib` };
    let seeds: readonly string[] = [];
    const starting: Promise<unknown>[] = [];
    for (const [index, nodePorts] of ports.entries()) {
      if (this.#stopping) return;
      const node = new ChildNode(nodeName(index), nodePorts, seeds, further);
      this.#nodes.push(node);
      starting.push(node.ready);
      if (index > 0) continue;
      const { cluster, http } = await node.ready;
      seeds = [cluster];
      // A cluster setting, unlike a flag, also holds for nodes that the user adds later.
      if (clusterEnabled !== undefined)
        await new ClusterHttp(http).post("/config", { "cluster-enabled": clusterEnabled });
    }
    await Promise.all(starting);
  }

  /** What the first node that answers says about the cluster; null when none does. */
  async status(): Promise<ClusterStatus | null> {
    for (const node of this.#nodes) {
      if (node.state !== "ready" || node.addresses === null) continue;
      try {
        return await new ClusterHttp(node.addresses.http).status(STATUS_TIMEOUT_MS);
      } catch (error) {
        if (!(error instanceof CommandFailed)) throw error;
      }
    }
    return null;
  }

  /** Stops every node and resolves once all processes are gone. Idempotent. */
  async stop(): Promise<void> {
    this.#stopping = true;
    await Promise.all(this.#nodes.map((node) => node.stop()));
  }

  /** Ends every process at once; for the very end of this one. */
  kill(): void {
    this.#stopping = true;
    for (const node of this.#nodes) node.kill();
  }
}
