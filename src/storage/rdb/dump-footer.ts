/** What every dump ends with: the version of the format, and a checksum. */
import { finish, type Work } from "../store/work.ts";
import { crc64InPieces } from "./crc64.ts";
import type { RdbDialect } from "./rdb-reader.ts";

/** What Redis 7.0 writes. It reads what is older, but nothing newer. */
const VERSION = 10;
const VERSION_BYTES = 2;
const CHECKSUM_BYTES = 8;

/** Valkey 9 continues with this version, far above those of Redis. */
const FIRST_VALKEY_VERSION = 80;

export function dialectOfDump(dump: string): RdbDialect {
  return dump.charCodeAt(dump.length - CHECKSUM_BYTES - VERSION_BYTES) < FIRST_VALKEY_VERSION
    ? "redis"
    : "valkey";
}

export function sealed(text: string): string {
  return finish(sealing(text));
}

export function* sealing(text: string, version = VERSION): Work<string> {
  const whole = text + String.fromCharCode(version, 0);
  return whole + (yield* crc64InPieces(whole));
}

/** What was sealed, by any version; null: it is no dump, or was changed on its way. */
export function unsealed(dump: string): string | null {
  return finish(unsealing(dump));
}

export function* unsealing(dump: string): Work<string | null> {
  const end = dump.length - CHECKSUM_BYTES;
  if (end < VERSION_BYTES || (yield* crc64InPieces(dump.slice(0, end))) !== dump.slice(end)) return null;
  return dump.slice(0, end - VERSION_BYTES);
}
