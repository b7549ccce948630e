/** Reads an RDB file of Redis 5 to 8 or Valkey as a sequence of records, while it arrives. The input is untrusted. */
// @public
import { OversizedDump } from "./dump-budget.ts";
import { dialectOfDump, unsealed } from "./dump-footer.ts";
import { integerOf } from "./little-endian.ts";
import { type Parsing, RdbInput } from "./rdb-input.ts";
import { DamagedDump, type RdbReader, TruncatedDump } from "./rdb-reader.ts";
import { readCount, readParts, skipModuleData, type ValuePart } from "./value-parts.ts";

export interface RdbKey {
  readonly database: number;
  readonly name: string;
  /** When the key expires, in milliseconds since 1970, or null if it does not. */
  readonly expiresAtMs: number | null;
}

/** One part of a key's value. The parts of a key are consecutive. */
export interface KeyRecord {
  readonly type: "key";
  readonly key: RdbKey;
  readonly part: ValuePart;
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

export type RdbRecord =
  | KeyRecord
  | { readonly type: "property"; readonly name: string; readonly value: string }
  | { readonly type: "library"; readonly source: string }
  /** Data of a module that belongs to no key, such as the definition of a search index. */
  | { readonly type: "module-data"; readonly module: string };

/** A damaged or unsupported RDB file. The message says what is wrong, and where. */
export class UnreadableRdb extends Error {}

const HEADER_BYTES = 9;
const FIRST_VERSION_WITH_CHECKSUM = 5;
/** The checksum field of a file written with `rdbchecksum no`. */
const NO_CHECKSUM = "\0".repeat(8);
/** Later expiry times are reduced to this one. */
export const EXPIRY_MS_MAX = 2 ** 52;
/** The marker that ends a diskless sync. `redis-cli --rdb -` cannot remove it from a pipe. */
const REPLICATION_MARK = /^[0-9a-f]{40}$/;
const REPLICATION_MARK_BYTES = 40;

/** The newest formats whose types are all known: those of Redis 8.8 and Valkey 9.1. */
const REDIS_VERSION_MAX = 14;
const VALKEY_VERSION_MAX = 80;
const UNSUPPORTED_ITEMS: Readonly<Record<"redis" | "valkey", Readonly<Record<number, string>>>> = {
  redis: {
    6: "a module value of a release candidate of Redis 4.0",
    22: "a hash of a release candidate of Redis 7.4",
    23: "a hash of a release candidate of Redis 7.4",
    243: "metadata that a module has attached to a key",
    246: "a function of a release candidate of Redis 7.0",
  },
  valkey: { 243: "a slot migration in progress" },
};

const SLOT_SIZES = 244;
const LIBRARY = 245;
const MODULE_DATA = 247;
const IDLE_TIME = 248;
const FREQUENCY = 249;
const PROPERTY = 250;
const TABLE_SIZES = 251;
const EXPIRY_MS = 252;
const EXPIRY_SECONDS = 253;
const DATABASE = 254;
const END = 255;

const readByte = (reader: RdbReader): number => reader.byte();
const readString = (reader: RdbReader): string => reader.string();

/** Yields the records of a file in binary strings. Throws {@link UnreadableRdb}; the checksum is verified after the last record. */
export async function* readRdb(chunks: AsyncIterable<string>): AsyncGenerator<RdbRecord, void> {
  const source = chunks[Symbol.asyncIterator]();
  try {
    const { rest, position } = yield* readLeadingRdb(source);
    if (rest !== "") throw new UnreadableRdb(`more data follows its end at byte ${position}`);
  } finally {
    await source.return?.();
  }
}

/**
 * Like {@link readRdb}, but other data may follow, and `source` stays open. Returns the size of the RDB data and the bytes
 * that were read beyond it, which are empty only if nothing follows.
 */
export async function* readLeadingRdb(
  source: AsyncIterator<string>,
): AsyncGenerator<RdbRecord, { readonly position: number; readonly rest: string }> {
  const input = new RdbInput();
  try {
    for (const record of fileRecords(input)) {
      if (record !== null) {
        yield record;
        continue;
      }
      const chunk = await source.next();
      if (chunk.done === true) input.isEnded = true;
      else input.push(chunk.value);
    }
  } catch (error) {
    throw asUnreadableRdb(error, input);
  }
  return { position: input.position, rest: REPLICATION_MARK.test(input.unread) ? "" : input.unread };
}

/** The records of `key` with the value in a payload of DUMP. Throws {@link UnreadableRdb}. */
export function* dumpRecords(key: RdbKey, dump: string): Generator<KeyRecord, void> {
  const body = unsealed(dump);
  if (body === null) throw new UnreadableRdb("the checksum does not match");
  const input = new RdbInput();
  input.dialect = dialectOfDump(dump);
  input.push(body.slice(1));
  input.isEnded = true;
  const parts = readParts(input, body.charCodeAt(0));
  if (parts === null) {
    const part = { type: "unsupported", reason: `the RDB type ${body.charCodeAt(0)}` } as const;
    return yield { type: "key", key, part, isFirst: true, isLast: true };
  }
  try {
    for (const record of keyRecords(parts, key)) if (record !== null) yield record;
  } catch (error) {
    throw asUnreadableRdb(error, input);
  }
}

function asUnreadableRdb(error: unknown, { position }: RdbInput): unknown {
  if (error instanceof TruncatedDump)
    return new UnreadableRdb(`it is truncated: the item at byte ${position} is incomplete`);
  if (error instanceof OversizedDump) return new UnreadableRdb(`the item at byte ${position} is too large`);
  return error instanceof DamagedDump
    ? new UnreadableRdb(`it is damaged at byte ${position}: ${error.message}`)
    : error;
}

function* fileRecords(input: RdbInput): Parsing<void, RdbRecord> {
  const version = yield* readHeader(input);
  let database = 0;
  let expiresAtMs: number | null = null;
  for (let code = yield* input.read(readByte); code !== END; code = yield* input.read(readByte)) {
    if (code === DATABASE) database = yield* input.read(readCount);
    else if (code === EXPIRY_MS) expiresAtMs = yield* readExpiry(input, 8, 1);
    else if (code === EXPIRY_SECONDS) expiresAtMs = yield* readExpiry(input, 4, 1_000);
    else if (code === FREQUENCY) yield* input.skip(1);
    else if (code === IDLE_TIME) yield* skipCounts(input, 1);
    else if (code === TABLE_SIZES) yield* skipCounts(input, 2);
    else if (code === SLOT_SIZES) yield* skipCounts(input, 3);
    else if (code === LIBRARY) yield { type: "library", source: yield* input.read(readString) };
    else if (code === MODULE_DATA) yield { type: "module-data", module: yield* skipModuleData(input) };
    else if (code === PROPERTY)
      yield { type: "property", name: yield* input.read(readString), value: yield* input.read(readString) };
    else {
      const parts = readParts(input, code);
      if (parts === null) throw unknownItem(code, version, input);
      yield* keyRecords(parts, { database, name: yield* input.read(readString), expiresAtMs });
      expiresAtMs = null;
    }
  }
  if (version >= FIRST_VERSION_WITH_CHECKSUM) {
    const computed = input.checksum();
    const stored = yield* input.read((reader) => reader.bytes(NO_CHECKSUM.length));
    if (stored !== computed && stored !== NO_CHECKSUM)
      throw new UnreadableRdb("it is damaged: the checksum does not match");
  }
  while (input.unreadBytes <= REPLICATION_MARK_BYTES && !input.isEnded) yield null;
}

/** The error for an unknown item. Its size is unknown too, so nothing after it can be read. */
function unknownItem(code: number, version: number, { dialect, position }: RdbInput): Error {
  const encoding =
    UNSUPPORTED_ITEMS[dialect === "valkey" ? "valkey" : "redis"][code] ??
    (version > (dialect === "valkey" ? VALKEY_VERSION_MAX : REDIS_VERSION_MAX)
      ? `type ${code} of RDB version ${version}`
      : null);
  return encoding === null
    ? new DamagedDump(`unknown type ${code}`)
    : new UnreadableRdb(
        `it has an unsupported encoding at byte ${position - 1}: ${encoding}. Import from a running server with --scan instead`,
      );
}

/** Returns the version of the format. */
function* readHeader(input: RdbInput): Parsing<number> {
  while (input.unreadBytes < HEADER_BYTES && !input.isEnded) yield null;
  const header = yield* input.read((reader) => reader.bytes(Math.min(HEADER_BYTES, input.unreadBytes)));
  const [, redis, valkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))$/.exec(header) ?? [];
  if (redis === undefined && valkey === undefined)
    throw new UnreadableRdb("it is not an RDB file: it begins with neither REDIS nor VALKEY and a version");
  input.dialect = valkey === undefined ? "redis" : "valkey";
  return Number(redis ?? valkey);
}

function* readExpiry(input: RdbInput, bytes: number, unitMs: number): Parsing<number> {
  const time = Number(integerOf(yield* input.read((reader) => reader.bytes(bytes))));
  return Math.max(1, Math.min(time * unitMs, EXPIRY_MS_MAX));
}

function* skipCounts(input: RdbInput, count: number): Parsing<void> {
  for (let left = count; left > 0; left--) yield* input.read(readCount);
}

function* keyRecords(parts: Parsing<ValuePart, ValuePart>, key: RdbKey): Parsing<void, KeyRecord> {
  for (let isFirst = true, isLast = false; !isLast;) {
    const { done, value: part } = parts.next();
    isLast = done === true;
    yield part === null ? null : { type: "key", key, part, isFirst, isLast };
    isFirst &&= part === null;
  }
}
