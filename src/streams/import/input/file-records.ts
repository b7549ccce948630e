/** Reads one file, whose content decides its format: RDB, append-only, or RDB followed by commands; each may be compressed with gzip. */
import { pipeline, Readable } from "node:stream";
import { createGunzip } from "node:zlib";
import { readLeadingRdb } from "../../../storage/rdb/rdb-records.ts";
import { UnreadableInput } from "../failures.ts";
import { CommandLog } from "./command-log.ts";
import type { InputRecord } from "./input.ts";

/** The file ends inside a command or transaction, or with zeros, as after a crash. All earlier commands were returned. */
export class TruncatedLog extends UnreadableInput {}

type Chunks = AsyncGenerator<string, void>;

const GZIP_MAGIC = "\x1f\x8b";
const HEAD_BYTES = 6;
const CHUNK_BYTES = 256 * 1024;
const LOG_START = /^[*#]/;
const BYTE_ORDER_MARK = /^(\xef\xbb\xbf|\xff\xfe|\xfe\xff)/;

/** Yields the records of a file that arrives as binary strings. Throws `UnreadableInput` and `UnreadableRdb`. */
export async function* fileRecords(chunks: Chunks, mayBeEmpty: boolean): AsyncGenerator<InputRecord, void> {
  let content = chunks;
  try {
    let head = await headOf(content);
    if (head.startsWith(GZIP_MAGIC)) {
      content = decompressed(prefixed(head, chunks));
      head = await headOf(content);
    }
    if (/^(REDIS|VALKEY)/.test(head)) {
      const { rest, position } = yield* readLeadingRdb(prefixed(head, content));
      if (LOG_START.test(rest) || rest.startsWith("\0")) yield* logRecords(prefixed(rest, content), position);
      else if (rest !== "") throw new UnreadableInput(`more data follows its end at byte ${position}`);
    } else if (LOG_START.test(head) || (mayBeEmpty && head.startsWith("\0")))
      yield* logRecords(prefixed(head, content), 0);
    else if (BYTE_ORDER_MARK.test(head))
      throw new UnreadableInput(
        "it begins with a byte order mark: an editor or PowerShell has saved it as text. Copy the original again as a binary file",
      );
    else if (head !== "") throw new UnreadableInput("it is not an RDB file or an append-only file");
    else if (!mayBeEmpty) throw new UnreadableInput("it is empty");
  } finally {
    await content.return();
  }
}

async function* logRecords(chunks: Chunks, position: number): AsyncGenerator<InputRecord, void> {
  const log = new CommandLog(position);
  // Redis begins each file in database 0.
  yield { type: "commands", commands: [{ args: ["SELECT", "0"], offset: position }] };
  // No command ends with a zero, so zeros are held back until other bytes follow them.
  let zeros = 0;
  for await (const chunk of chunks) {
    let end = chunk.length;
    while (end > 0 && chunk.charCodeAt(end - 1) === 0) end--;
    if (end > 0) {
      for (; zeros > 0; zeros -= Math.min(zeros, CHUNK_BYTES))
        yield { type: "commands", commands: log.push("\0".repeat(Math.min(zeros, CHUNK_BYTES))) };
      yield { type: "commands", commands: log.push(chunk.slice(0, end)) };
    }
    zeros += chunk.length - end;
  }
  if (zeros > 0) throw new TruncatedLog(`its last ${zeros} bytes are zeros, as after a power loss`);
  if (log.truncatedAt !== null)
    throw new TruncatedLog(
      `it is truncated: the command or transaction at byte ${log.truncatedAt} is incomplete`,
    );
}

/** Reads enough bytes to detect the format, unless the file is shorter. */
async function headOf(chunks: Chunks): Promise<string> {
  let head = "";
  while (head.length < HEAD_BYTES) {
    const { done, value } = await chunks.next();
    if (done === true) break;
    head += value;
  }
  return head;
}

async function* prefixed(head: string, rest: Chunks): Chunks {
  yield head;
  yield* rest;
}

async function* decompressed(chunks: Chunks): Chunks {
  const output = createGunzip({ chunkSize: CHUNK_BYTES }).setDefaultEncoding("latin1").setEncoding("latin1");
  // Errors of both streams reach the reader of `output`.
  pipeline(Readable.from(chunks, { highWaterMark: 1 }), output, () => undefined);
  try {
    yield* output;
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    if (!String(code).startsWith("Z_")) throw error;
    throw new UnreadableInput(
      `its gzip data is ${code === "Z_BUF_ERROR" ? "truncated" : "damaged"}: ${message}`,
    );
  }
}
