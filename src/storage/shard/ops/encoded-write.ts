/**
 * A SET, an increment or an expiry whose key and value stay in its log entry. It stands in for the decoded operation everywhere, and creates a
 * string only for a caller that asks for one.
 * @see docs/decisions/0078-flat-data-path.md
 */

import { readLatin1 } from "../../../foundation/base/latin1.ts";

export class EncodedWrite {
  readonly type: "set" | "increment" | "expire";
  /** The log entry. */
  readonly data: Uint8Array;
  readonly keyStart: number = 0;
  readonly keyBytes: number = 0;
  /** The value of a SET. */
  valueStart = 0;
  valueBytes = 0;
  condition: "always" | "if-absent" | "if-present" = "always";
  /** The step of an increment, and otherwise the TTL in milliseconds. */
  amount = 0;
  /** A view of the entry and the hash of the key. The shard sets both before it applies the write. @see key-prefetch.ts */
  view: DataView | null = null;
  hash = 0;

  constructor(type: EncodedWrite["type"], data: Uint8Array, keyStart: number, keyBytes: number) {
    this.type = type;
    this.data = data;
    this.keyStart = keyStart;
    this.keyBytes = keyBytes;
  }

  get key(): string {
    return readLatin1(this.data, this.keyStart, this.keyBytes);
  }

  get value(): string {
    return readLatin1(this.data, this.valueStart, this.valueBytes);
  }

  get ttlMs(): number {
    return this.amount;
  }

  get by(): number {
    return this.amount;
  }

  get expectedVersion(): number {
    return 0;
  }

  get returnOld(): boolean {
    return false;
  }
}
