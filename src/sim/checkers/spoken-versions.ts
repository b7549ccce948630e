/**
 * The cluster map never lists a process that does not speak the map's cluster version: such a process could not read the map that lists it,
 * nor what others send it from then on.
 */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import type { BootNonce } from "../../foundation/base/ids.ts";
import type { Life } from "../life.ts";
import type { Checker, CheckerContext } from "./checker.ts";

export class SpokenVersions implements Checker {
  readonly name = "spoken-versions";
  readonly #context: CheckerContext;
  readonly #lives = new Map<BootNonce, Life>();
  /** What a member list was last found to agree with: lists keep their identity from map to map. */
  readonly #checked = new WeakMap<ClusterMap["members"], number>();

  constructor(context: CheckerContext) {
    this.#context = context;
  }

  started(life: Life): void {
    this.#lives.set(life.node.boot, life);
  }

  after(life: Life): void {
    const { map } = life.node.control;
    if (map === null || this.#checked.get(map.members) === map.clusterVersion) return;
    this.#checked.set(map.members, map.clusterVersion);
    for (const { nodeId, boot } of map.members) {
      const listed = this.#lives.get(boot);
      const speaks = listed?.node.version.speaks.max ?? Number.POSITIVE_INFINITY;
      if (listed === undefined || speaks >= map.clusterVersion) continue;
      const found = { nodeId, speaks, clusterVersion: map.clusterVersion, mapVersion: map.version };
      this.#context.report("the map lists only nodes whose release can read it", found, [life, listed]);
    }
  }
}
