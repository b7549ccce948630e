/**
 * Lets a lower layer of a node call the layers above it, which do not exist yet when it is built.
 * The layer declares a listener interface and gets a slot; `connect-layers.ts` fills the slot once all layers exist.
 */
import { assert } from "../../../foundation/base/assert.ts";

export class ListenerSlot<Listener> {
  #listener: Listener | null = null;

  /** Throws if read while the node is being assembled. */
  get listener(): Listener {
    assert(this.#listener !== null, "a layer calls its listener only after the node is assembled");
    return this.#listener;
  }

  connect(listener: Listener): void {
    assert(this.#listener === null, "a listener is connected once");
    this.#listener = listener;
  }
}
