/**
 * Turns equal output of many connections into one buffer. A socket copies a string, but only refers to a buffer. Connections get a message,
 * and flush it, one after the other, so it is enough to remember the texts of the present callback.
 */
import { Buffer } from "node:buffer";
import type { Parcel } from "../../../foundation/scheduler/backlogs.ts";

/** A message of this size is shared by itself. Smaller ones are joined, and shared by the connections that have got the same ones. */
export const SHARED_BYTES_MIN = 16 * 1024;
/** The memory of a buffer's objects. */
const BUFFER_BYTES = 192;

export interface SharedText extends Parcel {
  readonly buffer: Uint8Array;
}

/** The latest text of each position, length and first character. A text as the key would be compared with all others of its length. */
const latest = new Map<string, { readonly text: string; readonly shared: SharedText }>();
const byBuffer = new WeakMap<Uint8Array, SharedText>();

/** Returns the bytes of the binary string `text`. `position` separates the pieces of one flush. */
export function shareText(text: string, position = -1): SharedText {
  const key = `${position} ${text.length} ${text[0]}`;
  const known = latest.get(key);
  if (known?.text === text) return known.shared;
  const shared = { buffer: Buffer.from(text, "latin1"), bytes: BUFFER_BYTES + text.length, holders: 0 };
  if (latest.size === 0) queueMicrotask(() => latest.clear());
  latest.set(key, { text, shared });
  byBuffer.set(shared.buffer, shared);
  return shared;
}

/** Returns the result of {@link shareText} that has `buffer`, if there is one. */
export function sharedTextOf(buffer: Uint8Array): SharedText | undefined {
  return byBuffer.get(buffer);
}
