import { writeLatin1 } from "../../foundation/base/latin1.ts";

/** A string that lies in a log entry. A keyspace copies it without creating a string. */
export class ValueBytes {
  readonly data: Uint8Array;
  readonly start: number;
  readonly length: number;
  /** Whether `data` is a pooled buffer that holds little else, so that a keyspace may retain it instead of copying. */
  readonly isRetainable: boolean;

  constructor(data: Uint8Array, start: number, length: number, isRetainable = false) {
    this.isRetainable = isRetainable;
    this.data = data;
    this.start = start;
    this.length = length;
  }
}

export type Text = string | ValueBytes;

/** Up to this length a loop is faster than a view and a native copy. */
const LOOP_BYTES_MAX = 96;

export function isText(value: unknown): value is Text {
  return typeof value === "string" || value instanceof ValueBytes;
}

export function writeText(to: Uint8Array, at: number, text: Text): void {
  if (typeof text === "string") {
    writeLatin1(to, at, text);
    return;
  }
  const { data, start, length } = text;
  if (length > LOOP_BYTES_MAX) to.set(data.subarray(start, start + length), at);
  else for (let done = 0; done < length; done++) to[at + done] = data[start + done] as number;
}
