/** The order in which members are probed: shuffled rounds, so each member is probed within 2n - 1 periods. */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Random } from "../../foundation/base/random.ts";

/** Round-robin over a shuffled list. @see SWIM §4.3 */
export class ProbeRing {
  readonly #random: Random;
  readonly #inRing = new Set<NodeId>();
  #order: NodeId[] = [];
  #cursor = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Adds `id` at a random place of the current round, if it is not there yet. */
  add(id: NodeId): void {
    if (this.#inRing.has(id)) return;
    this.#inRing.add(id);
    const place = this.#random.nextBelow(this.#order.length + 1);
    this.#order.splice(place, 0, id);
    if (place < this.#cursor) this.#cursor++;
  }

  /**
   * The next member for which `wanted` holds, or null after a whole round. Members for which `known` does not
   * hold are removed on the way.
   */
  next(known: (id: NodeId) => boolean, wanted: (id: NodeId) => boolean): NodeId | null {
    for (let looked = this.#order.length; looked > 0; looked--) {
      if (this.#cursor >= this.#order.length) this.#startRound(known);
      const id = this.#order[this.#cursor];
      if (id === undefined) return null;
      this.#cursor++;
      if (known(id) && wanted(id)) return id;
    }
    return null;
  }

  #startRound(known: (id: NodeId) => boolean): void {
    this.#order = this.#random.shuffle(this.#order.filter(known));
    this.#inRing.clear();
    for (const id of this.#order) this.#inRing.add(id);
    this.#cursor = 0;
  }
}
