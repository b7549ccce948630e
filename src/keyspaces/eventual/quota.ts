/** Counts who has answered a call, until these are enough. */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Need } from "./needs.ts";
import type { Place } from "./owners.ts";

export class Quota {
  readonly answered: NodeId[] = [];
  /** Others that have to answer. */
  readonly needed: number;
  /** Resolves when it is over: to whether enough have answered. */
  readonly over: Promise<boolean>;
  readonly #place: Place;
  readonly #needs: readonly Need[];
  #resolve: (isEnough: boolean) => void = () => {};
  #isOver = false;

  /** Over at once where there are not so many members. */
  constructor(place: Place, needs: readonly Need[]) {
    this.#place = place;
    this.#needs = needs;
    this.needed = needs.reduce((sum, { count }) => sum + count, 0);
    this.over = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    const living = place.living.map(({ id }) => id);
    if (!this.isMetBy(living)) this.end();
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  /** `peer` has done its part. */
  answer(peer: NodeId): void {
    if (this.#isOver || this.answered.includes(peer)) return;
    this.answered.push(peer);
    if (!this.isMetBy(this.answered)) return;
    this.#isOver = true;
    this.#resolve(true);
  }

  /** Nobody is waited for any longer. Idempotent. */
  end(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#resolve(false);
  }

  /** Whether the answers of `peers` would be enough. */
  isMetBy(peers: readonly NodeId[]): boolean {
    for (const { count, zone } of this.#needs) {
      const counting = zone === null ? peers.length : peers.filter((peer) => this.#isIn(zone, peer)).length;
      if (counting < count) return false;
    }
    return true;
  }

  #isIn(zone: string, peer: NodeId): boolean {
    return this.#place.living.some((member) => member.id === peer && member.zone === zone);
  }
}
