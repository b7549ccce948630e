/** Reads an RDB file of Redis 5 to 8 or Valkey as a sequence of records, while it arrives. The input is untrusted. */
import { DATABASES, databaseOf, fitsKeyLimit, nameIn } from "../../base/databases.ts";
import { OversizedDump } from "./dump-budget.ts";
import { dialectOfDump, unsealed } from "./dump-footer.ts";
import { integerOf } from "./little-endian.ts";
import { type Parsing, RdbInput } from "./rdb-input.ts";
import { DamagedDump, type RdbReader, TruncatedDump } from "./rdb-reader.ts";
import { readCount, readParts, skipModuleData, type ValuePart } from "./value-parts.ts";

export interface RdbKey {
  readonly database: number;
  readonly name: string;
  /** Milliseconds since 1970. */
  readonly expiresAtMs: number | null;
}

/** The parts of a key are consecutive. */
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

/** The message says what is wrong with the file, and where. */
export class UnreadableRdb extends Error {}

const HEADER_BYTES = 9;
const FIRST_VERSION_WITH_CHECKSUM = 5;
/** Written with `rdbchecksum no`. */
const NO_CHECKSUM = "\0".repeat(8);
const EXPIRY_MS_MAX = 2 ** 52;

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

/** `chunks` are binary strings. Throws {@link UnreadableRdb}; the checksum is verified after the last record. */
export async function* readRdb(chunks: AsyncIterable<string>): AsyncGenerator<RdbRecord, void> {
  const input = new RdbInput();
  const source = chunks[Symbol.asyncIterator]();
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
    throw explained(error, input);
  } finally {
    await source.return?.();
  }
}

/** The records of `key` with the value in a payload of DUMP. Throws {@link UnreadableRdb}. */
export function* dumpRecords(key: RdbKey, dump: string): Generator<KeyRecord, void> {
  const body = unsealed(dump);
  if (body === null) throw new UnreadableRdb("the checksum does not match");
  const input = new RdbInput();
  input.dialect = dialectOfDump(dump);
  input.push(body.slice(1));
  input.isEnded = true;
  try {
    for (const record of keyRecords(input, body.charCodeAt(0), key)) if (record !== null) yield record;
  } catch (error) {
    throw explained(error, input);
  }
}

function explained(error: unknown, { position }: RdbInput): unknown {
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
      yield* keyRecords(input, code, { database, name: yield* input.read(readString), expiresAtMs });
      expiresAtMs = null;
    }
  }
  if (version >= FIRST_VERSION_WITH_CHECKSUM) {
    const computed = input.checksum();
    const stored = yield* input.read((reader) => reader.bytes(NO_CHECKSUM.length));
    if (stored !== computed && stored !== NO_CHECKSUM)
      throw new UnreadableRdb("it is damaged: the checksum does not match");
  }
  while (input.unreadBytes === 0 && !input.isEnded) yield null;
  if (input.unreadBytes > 0)
    throw new UnreadableRdb(
      `more data follows its end at byte ${input.position}; it may be an append-only file`,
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

function* keyRecords(input: RdbInput, rdbType: number, key: RdbKey): Parsing<void, KeyRecord> {
  const reason = unsupportedKey(key);
  const parts = readParts(input, rdbType);
  for (let isFirst = true, isLast = false; !isLast; ) {
    const { done, value: part } = parts.next();
    isLast = done === true;
    if (part === null) yield null;
    else if (reason === null) {
      yield { type: "key", key, part, isFirst, isLast };
      isFirst = false;
    } else if (isLast) yield { type: "key", key, part: { type: "unsupported", reason }, isFirst, isLast };
  }
}

/** Why Crema cannot store a key of this name; null if it can. */
export function unsupportedKey({ database, name }: Pick<RdbKey, "database" | "name">): string | null {
  if (database >= DATABASES) return `a database above ${DATABASES - 1}`;
  if (name === "" || databaseOf(name) !== 0 || !fitsKeyLimit(nameIn(database, name)))
    return "a key name that is empty, too long or reserved";
  return null;
}
