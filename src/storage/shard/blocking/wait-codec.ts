/** The encoding of a blocked client, in snapshots and in the copy of a shard. */
import { type FieldReader, type FieldWriter, readList } from "../../../foundation/base/field-codec.ts";
import { decodeReply, encodeReply } from "../reply-codec.ts";
import type { WaitRecord } from "./wait-line.ts";

export function writeWaitRecord(writer: FieldWriter, record: WaitRecord): void {
  const { owner, ticket, args, atMs, sinceMs, answer } = record;
  writer.hex64(owner);
  writer.varint(ticket);
  writer.varint(args.length);
  for (const arg of args) writer.latin1(arg);
  writer.varint(atMs);
  writer.f64(sinceMs);
  encodeReply(writer, answer);
}

export function readWaitRecord(reader: FieldReader): WaitRecord {
  const [owner, ticket] = [reader.bootNonce(), reader.varint()];
  const args = readList(reader, 1, () => reader.latin1());
  const [atMs, sinceMs] = [reader.varint(), reader.f64()];
  if (!Number.isFinite(sinceMs)) reader.fail("invalid timestamp");
  return { type: "wait", owner, ticket, args, atMs, sinceMs, answer: decodeReply(reader) };
}
