/** Hashes the keys of an entry's encoded writes shortly before they are applied, and loads their records into the processor's cache. */

import type { ByteKeyspace } from "../store/keyspace.ts";
import { EncodedWrite } from "./ops/encoded-write.ts";

/** The number of lookups that are prefetched together, so that their cache misses overlap. */
export const PREFETCHED_MAX = 32;

const hashes = new Int32Array(PREFETCHED_MAX);

/** A command, which may be a transaction. */
interface WithCommand {
  readonly command: { readonly type: string; readonly steps?: readonly WithCommand[] } | null;
}

/** Prepares {@link PREFETCHED_MAX} commands of an entry, from position `from` on. */
export function prefetchKeys(commands: readonly WithCommand[], from: number, keyspace: ByteKeyspace): void {
  const end = Math.min(commands.length, from + PREFETCHED_MAX);
  let view: DataView | null = null;
  let count = 0;
  const hash = (op: EncodedWrite): void => {
    view ??= new DataView(op.data.buffer, op.data.byteOffset, op.data.length);
    op.view = view;
    op.hash = keyspace.hashOf(view, op.keyStart, op.keyBytes);
    if (count < PREFETCHED_MAX) hashes[count++] = op.hash;
  };
  for (let at = from; at < end; at++) {
    const command = commands[at]?.command;
    if (command instanceof EncodedWrite) hash(command);
    else if (command?.type === "transaction")
      for (const step of command.steps ?? []) if (step.command instanceof EncodedWrite) hash(step.command);
  }
  if (count > 1) keyspace.prefetch(hashes, count);
}
