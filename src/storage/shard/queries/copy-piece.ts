/** Reads a large collection or a paged string in pieces, from a frozen copy that the answering replica keeps meanwhile. */
import { readKey, writeKey } from "../../../foundation/base/field-codec.ts";
import { collectionKindOf } from "../../store/value-table.ts";
import { copyOfKey, type KeyCopy, packCopy } from "../cross-shard/key-copy.ts";
import type { QuerySpec } from "../query-spec.ts";
import type { Reply } from "../reply.ts";

const PIECE_BYTES = 1024 * 1024;

/**
 * Reply: a packed `KeyCopy` with the next members; that of an absent key after the last ones; null if the replica has not answered the previous
 * piece, or has forgotten it.
 */
export interface CopyPieceQuery {
  readonly type: "copy-piece";
  readonly key: string;
  /** A random id that all pieces of one transfer share. */
  readonly transfer: number;
  /** The index of the piece, starting at 0. */
  readonly piece: number;
}

export const copyPieceQuery: QuerySpec<CopyPieceQuery> = {
  type: "copy-piece",
  tag: 170,
  uses: false,
  ignoresKeyLocks: true,
  write(writer, { key, transfer, piece }) {
    writeKey(writer, key);
    writer.varint(transfer);
    writer.varint(piece);
  },
  read: (reader) => ({
    type: "copy-piece",
    key: readKey(reader),
    transfer: reader.varint(),
    piece: reader.varint(),
  }),
  carry: ({ key }, payload) => payload.key(key),
  answer({ shard, cursors: { transfers } }, { key, transfer, piece }, nowMs) {
    const nameOf = (number: number): string => `${transfer} ${number} ${key}`;
    const pieces =
      piece === 0 ? piecesOf(copyOfKey(shard, key, nowMs)) : transfers.get(nameOf(piece))?.pieces;
    if (pieces === undefined) return null;
    transfers.delete(nameOf(piece));
    const next = pieces.next();
    if (next.done === true) return [];
    transfers.set(nameOf(piece + 1), { pieces, usedAtMs: nowMs ?? shard.machineTimeMs });
    return next.value;
  },
};

function* piecesOf(copy: KeyCopy): Iterator<Reply> {
  if (copy.value === null || typeof copy.value === "string") return;
  for (const value of collectionKindOf(copy.value).split(copy.value, PIECE_BYTES, false))
    yield packCopy({ ...copy, value }, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
}
