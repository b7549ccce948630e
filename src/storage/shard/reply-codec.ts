/**
 * The encoding of replies: a tag and its fields. Replies cross links and are part of snapshots (sessions
 * remember them), so existing tags never change.
 */

import type { FieldReader, FieldWriter } from "../../foundation/base/field-codec.ts";
import { listFor } from "../../foundation/base/short-list.ts";
import { PagedString } from "../store/collections/paged-string.ts";
import { ERROR_REPLY_CODES, ErrorReply, FAULTS, PackedReply, type Reply } from "./reply.ts";

const NULL = 0;
const INTEGER = 1;
/** Its absolute value follows. */
const NEGATIVE_INTEGER = 2;
const FLOAT = 3;
const BIG_INTEGER = 4;
const TEXT = 5;
const FAULT = 6;
const LIST = 7;

const WITH_TEXT: ReadonlySet<string> = new Set(["refused", "denied", "long-string"]);

/** Lists within lists. */
const DEPTH_MAX = 8;

export function encodeReply(writer: FieldWriter, reply: Reply): void {
  if (reply === null) {
    writer.u8(NULL);
  } else if (typeof reply === "string") {
    writer.u8(TEXT);
    writer.latin1(reply);
  } else if (typeof reply === "number") {
    encodeNumber(writer, reply);
  } else if (typeof reply === "bigint") {
    writer.u8(BIG_INTEGER);
    writer.int64(reply);
  } else if (reply instanceof ErrorReply) {
    writer.u8(FAULT);
    writer.u8(ERROR_REPLY_CODES.indexOf(reply.code));
    if (WITH_TEXT.has(reply.code)) writer.latin1(reply.text);
  } else if (reply instanceof PagedString) {
    // A long string has no encoding in a reply. It travels as a reference.
    encodeReply(writer, FAULTS["value-too-large"]);
  } else if (reply instanceof PackedReply) {
    encodeReply(writer, reply.unpack());
  } else {
    writer.u8(LIST);
    writer.varint(reply.length);
    for (const part of reply) encodeReply(writer, part);
  }
}

/** Decodes one reply, and keeps no view of the input. */
export function decodeReply(reader: FieldReader): Reply {
  return decodeAt(reader, 0);
}

function encodeNumber(writer: FieldWriter, value: number): void {
  if (!Number.isSafeInteger(value) || Object.is(value, -0)) {
    writer.u8(FLOAT);
    writer.f64(value);
  } else if (value < 0) {
    writer.u8(NEGATIVE_INTEGER);
    writer.varint(-value);
  } else {
    writer.u8(INTEGER);
    writer.varint(value);
  }
}

function decodeAt(reader: FieldReader, depth: number): Reply {
  const tag = reader.u8();
  switch (tag) {
    case NULL:
      return null;
    case INTEGER:
      return reader.varint();
    case NEGATIVE_INTEGER:
      return -reader.varint();
    case FLOAT:
      return reader.f64();
    case BIG_INTEGER:
      return reader.int64();
    case TEXT:
      return reader.latin1();
    case FAULT: {
      const code = ERROR_REPLY_CODES[reader.u8()];
      if (code === undefined) reader.fail("error reply with unknown code");
      return WITH_TEXT.has(code) ? new ErrorReply(code, reader.latin1()) : FAULTS[code];
    }
    case LIST: {
      if (depth === DEPTH_MAX) reader.fail("lists nested too deep");
      const count = reader.count(1);
      const parts = listFor<Reply>(count);
      for (let done = 0; done < count; done++) parts[done] = decodeAt(reader, depth + 1);
      return parts;
    }
    default:
      return reader.fail(`reply with unknown tag ${tag}`);
  }
}
