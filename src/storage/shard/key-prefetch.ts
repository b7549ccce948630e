/** Hashes the keys of an entry's encoded writes shortly before they are applied, and loads their records into the processor's cache. */

import type { ByteKeyspace } from "../store/keyspace.ts";
import type { SessionOp } from "./log-op.ts";
import { EncodedWrite } from "./ops/encoded-write.ts";

/** The number of lookups that are prefetched together, so that their cache misses overlap. */
const PREFETCHED_MAX = 32;

const hashes = new Int32Array(PREFETCHED_MAX);

export class KeyPrefetch {
  readonly #commands: readonly SessionOp[];
  /** A view of the entry's bytes, or null before its first write. */
  #view: DataView | null = null;
  /** Commands before this position have their hashes. */
  #hashedTo = 0;
  #count = 0;

  constructor(commands: readonly SessionOp[]) {
    this.#commands = commands;
  }

  /** Prepares the command at `position`, and some that follow it. */
  advanceTo(position: number, keyspace: ByteKeyspace): void {
    if (position < this.#hashedTo) return;
    this.#hashedTo = Math.min(this.#commands.length, position + PREFETCHED_MAX);
    this.#count = 0;
    for (let at = position; at < this.#hashedTo; at++) {
      const { command } = this.#commands[at] as SessionOp;
      if (command instanceof EncodedWrite) this.#hash(command, keyspace);
      else if (command.type === "transaction")
        for (const step of command.steps)
          if (step.command instanceof EncodedWrite) this.#hash(step.command, keyspace);
    }
    if (this.#count > 1) keyspace.prefetch(hashes, this.#count);
  }

  #hash(op: EncodedWrite, keyspace: ByteKeyspace): void {
    this.#view ??= new DataView(op.data.buffer, op.data.byteOffset, op.data.length);
    op.view = this.#view;
    op.hash = keyspace.hashOf(this.#view, op.keyStart, op.keyBytes);
    if (this.#count < PREFETCHED_MAX) hashes[this.#count++] = op.hash;
  }
}
