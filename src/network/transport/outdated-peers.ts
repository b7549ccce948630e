/**
 * Programs that were refused because they do not speak what members have to. They ask again for ever, and are told each time; the
 * log of this node tells of each once.
 */
import type { BootNonce } from "../../foundation/base/ids.ts";
import type { Identity } from "./format/handshake-codec.ts";

/** Processes remembered. With more, some are told of again. */
const TOLD_MAX = 1_000;

export class OutdatedPeers {
  readonly #log: (message: string) => void;
  readonly #told = new Set<BootNonce>();

  constructor(log: (message: string) => void) {
    this.#log = log;
  }

  refused({ node, boot }: Identity, reason: string): void {
    if (this.#told.has(boot)) return;
    if (this.#told.size >= TOLD_MAX) this.#told.clear();
    this.#told.add(boot);
    this.#log(`node ${node} was refused: ${reason}`);
  }
}
