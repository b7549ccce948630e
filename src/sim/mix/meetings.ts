/** Records which features were in use while the cluster went through which transitions. */

import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { servingLayout } from "../../fleet/cluster/split-commands.ts";
import type { Feature, Meeting, Transition } from "./features.ts";

/** A use and a transition overlap if they are at most this far apart: a few round trips on the slowest network. */
const WINDOW_MS = 250;

export class Meetings {
  readonly met = new Set<Meeting>();
  readonly #nowMs: () => number;
  readonly #usedAtMs = new Map<Feature, number>();
  readonly #passedAtMs = new Map<Transition, number>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Records that `feature` is in use from now on for `durationMs`. */
  use(feature: Feature, durationMs = 0): void {
    this.#usedAtMs.set(feature, this.#nowMs() + durationMs);
    for (const [transition, atMs] of this.#passedAtMs)
      if (this.#nowMs() - atMs <= WINDOW_MS) this.met.add(`${feature} ${transition}`);
  }

  /** Records that `transition` happens now. */
  pass(transition: Transition): void {
    this.#passedAtMs.set(transition, this.#nowMs());
    for (const [feature, atMs] of this.#usedAtMs)
      if (this.#nowMs() - atMs <= WINDOW_MS) this.met.add(`${feature} ${transition}`);
  }
}

/** The transitions that lie between two maps of a cluster. */
export function transitionsBetween(before: ClusterMap, after: ClusterMap): Transition[] {
  const aspects: readonly (readonly [Transition, (map: ClusterMap) => unknown])[] = [
    ["member", ({ members }) => members.map(({ nodeId, state }) => `${nodeId} ${state}`).join()],
    ["factor", ({ replicationFactor }) => replicationFactor],
    [
      "split",
      (map) =>
        `${servingLayout(map).shardCount * 2 ** (map.halvings ?? 0)} ${map.split?.isDoubling === true}`,
    ],
    ["merge", ({ halvings, split }) => `${halvings} ${split?.mergePhase}`],
    ["rule", ({ keyRules = "" }) => keyRules],
  ];
  return aspects.flatMap(([transition, of]) => (of(before) === of(after) ? [] : transition));
}
