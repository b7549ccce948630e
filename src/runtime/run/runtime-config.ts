/** What CONFIG SET has changed of a node. It holds for whatever life the node has. */

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import type { RuntimeConfig } from "../../servers/admin/admin-api.ts";
import type { NodePreset } from "./node-preset.ts";

type Limits = Pick<RuntimeConfig, "maxMemoryBytes" | "maxEntries" | "evictionPolicy">;

export class NodeRuntimeConfig implements RuntimeConfig {
  #node: ClusterNode;
  #limits: Limits;
  readonly #preset: Pick<NodePreset, "memoryBytes"> | null;
  #isChanged = false;
  limitKnown: Promise<void> = Promise.resolve();

  /** `preset` has the memory limit that a preset gives the node. */
  constructor(node: ClusterNode, preset: Pick<NodePreset, "memoryBytes"> | null = null) {
    this.#preset = preset;
    this.#node = node;
    const { maxMemoryBytes, maxEntries, evictionPolicy } = node.options;
    this.#limits = { maxMemoryBytes, maxEntries, evictionPolicy };
  }

  get maxMemoryBytes(): number {
    return this.#limits.maxMemoryBytes;
  }

  set maxMemoryBytes(maxMemoryBytes: number) {
    this.#change({ maxMemoryBytes });
  }

  get maxEntries(): number {
    return this.#limits.maxEntries;
  }

  set maxEntries(maxEntries: number) {
    this.#change({ maxEntries });
  }

  get evictionPolicy(): Limits["evictionPolicy"] {
    return this.#limits.evictionPolicy;
  }

  set evictionPolicy(evictionPolicy: Limits["evictionPolicy"]) {
    if (evictionPolicy !== this.#limits.evictionPolicy) this.#change({ evictionPolicy });
  }

  get isFull(): boolean {
    return this.#node.capacity.isFull;
  }

  /** `node` is the next life. */
  adopt(node: ClusterNode): void {
    this.#node = node;
    if (this.#isChanged) this.#change({});
  }

  #change(changed: Partial<Limits>): void {
    this.#isChanged = true;
    this.#limits = { ...this.#limits, ...changed };
    const isDerived = this.#limits.maxMemoryBytes === this.#preset?.memoryBytes;
    this.limitKnown = this.#node.capacity.changeLimits(this.#limits, isDerived);
  }
}
