/**
 * Terms and votes as they lie in cells beside a log that is synced late: an election waits for them alone, not for whatever else is to be
 * written back.
 */
import { groupId, term } from "../../foundation/base/ids.ts";
import { ByteReader } from "../../foundation/encoding/byte-reader.ts";
import { ByteWriter } from "../../foundation/encoding/byte-writer.ts";
import type { Vote, Votes } from "./lasting-changes.ts";

/** The cell of group 0. Those before it are the store's. */
const FIRST_CELL = 1;

/** What each cell is to hold, for `votes`. */
export function voteCells(votes: Votes): ReadonlyMap<number, Uint8Array> {
  return new Map([...votes].map(([group, vote]) => [FIRST_CELL + group, encode(vote)]));
}

/** The votes in `cells`. They may be older than what the log says. */
export function votesIn(cells: ReadonlyMap<number, Uint8Array>): Votes {
  const found = [...cells].filter(([cell]) => cell >= FIRST_CELL);
  return new Map(found.map(([cell, content]) => [groupId(cell - FIRST_CELL), decode(content)]));
}

function encode({ term: at, vote }: Vote): Uint8Array {
  const writer = new ByteWriter(32);
  writer.varint(at);
  writer.bool(vote !== null);
  if (vote !== null) writer.nodeId(vote);
  return writer.copy();
}

function decode(content: Uint8Array): Vote {
  const reader = new ByteReader(content);
  return { term: term(reader.varint()), vote: reader.bool() ? reader.nodeId() : null };
}
