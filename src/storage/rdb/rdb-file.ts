/**
 * Writes the RDB file that Redis loads and sends to its replicas, in the format of Redis 7.0: a header, function
 * libraries and keys in any order, and an end marker with a checksum. Values are encoded as in a DUMP payload.
 */
import { databaseOf, keyOf } from "../../foundation/base/databases.ts";
import type { StoredValue } from "../store/value-table.ts";
import { kindText, valuePieces } from "./dump-payload.ts";
import { bytesOfNumber } from "./little-endian.ts";
import { lengthText, stringText } from "./rdb-encoding.ts";

export const RDB_HEADER = "REDIS0010";
/** The checksum follows, of everything up to it. */
export const RDB_EOF = "\xff";

const EXPIRES_AT = "\xfc";
const IN_DATABASE = "\xfe";

/** Of keys that are handed out together: a fraction of a millisecond. */
const PIECE_BYTES = 32 * 1024;

/** Encodes consecutive keys of a file. */
export class RdbKeys {
  #database = -1;
  #text = "";
  readonly #withFieldExpiry: boolean;

  /** `withFieldExpiry`: Redis before 7.4 and Valkey cannot load the file if any field expires. A replica is sent the removals instead. */
  constructor(withFieldExpiry: boolean) {
    this.#withFieldExpiry = withFieldExpiry;
  }

  /**
   * Yields the text so far whenever it is long, or a large value has taken some time. A key whose time is over belongs in the file,
   * too: later commands may count on it. `expiresAtMs`: since 1970.
   */
  *add(name: string, value: StoredValue, expiresAtMs: number | null): Generator<string, void> {
    if (databaseOf(name) !== this.#database) {
      this.#database = databaseOf(name);
      this.#text += IN_DATABASE + lengthText(this.#database);
    }
    if (expiresAtMs !== null) this.#text += EXPIRES_AT + bytesOfNumber(expiresAtMs, 8);
    this.#text += kindText(value, this.#withFieldExpiry) + stringText(keyOf(name));
    for (const piece of valuePieces(value, this.#withFieldExpiry)) {
      this.#text += piece;
      if (piece === "" || this.#text.length >= PIECE_BYTES) yield this.take();
    }
  }

  /** The text that was not yielded yet. */
  take(): string {
    const text = this.#text;
    this.#text = "";
    return text;
  }
}
