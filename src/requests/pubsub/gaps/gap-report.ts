/** What a sender of plain messages tells a node with subscribers about the messages that it may not have received. */
import type { ByteReader } from "../../../foundation/encoding/byte-reader.ts";
import type { ByteWriter } from "../../../foundation/encoding/byte-writer.ts";
import { WireError } from "../../../foundation/encoding/wire-error.ts";
import { readMessage, writeMessage } from "../message-frames.ts";
import type { ChannelName } from "./recent-channels.ts";

/** `position` only tells the sequence, `response` answers a check, and `dropped` lists messages for which the sender's queue had no room. */
const CAUSES = ["position", "response", "dropped"] as const;

export interface GapReport {
  readonly cause: (typeof CAUSES)[number];
  /** The number of the sender's latest message. */
  readonly sequence: number;
  readonly missed: readonly MissedChannel[];
}

/** The latest message of a channel. */
export interface MissedChannel {
  /** null: any channel. */
  readonly name: ChannelName | null;
  readonly sequence: number;
  readonly ageMs: number;
}

export function writeGapReport(writer: ByteWriter, { cause, sequence, missed }: GapReport): void {
  writer.u8(CAUSES.indexOf(cause));
  writer.varint(sequence);
  for (const each of missed) {
    writer.bool(true);
    writer.varint(each.sequence);
    writer.varint(Math.floor(each.ageMs));
    writer.bool(each.name !== null);
    if (each.name !== null) writeMessage(writer, { ...each.name, text: "" });
  }
  writer.bool(false);
}

/** Throws `WireError`. */
export function readGapReport(reader: ByteReader): GapReport {
  const cause = CAUSES[reader.u8()];
  if (cause === undefined) throw new WireError("unknown cause of a gap report", reader.offset);
  const sequence = reader.varint();
  const missed: MissedChannel[] = [];
  while (reader.bool())
    missed.push({
      sequence: reader.varint(),
      ageMs: reader.varint(),
      name: reader.bool() ? readMessage(reader) : null,
    });
  return { cause, sequence, missed };
}
