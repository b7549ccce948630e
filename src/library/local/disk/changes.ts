/**
 * The payload of a frame: changes, one after the other. Each is an operation (8 bits), a type (8), the lengths of key (16)
 * and value (32), the former length of the value (32), the expiry (double), the key and the value.
 *
 * Replaying a change twice does no harm: an append applies only to a value of its former length. So a snapshot can be
 * written while the store changes, and the log since its beginning corrects it.
 */
import { Buffer, isAscii } from "node:buffer";
import type { Engine } from "../engine/engine.ts";
import type { Key, KeyStage } from "../engine/key.ts";
import { NONE, offsetOf } from "../engine/layout.ts";
import * as operations from "../engine/operations.ts";
import { expiryOf, isExtended, lengthOf, NEVER, typeOf, ValueType } from "../engine/record.ts";
import { clear } from "../engine/repair.ts";
import type { Stripe } from "../engine/stripe.ts";
import { readValue, type Source } from "../engine/value-bytes.ts";
import { NO_ROOM, type Outcome, REFUSED, Write } from "../engine/write.ts";
import { FRAME_HEADER_BYTES } from "./frames.ts";

/** The operation codes of changes. `CLEAR` occurs only in logs of release 0.3.0. */
export const Change = Object.freeze({ PUT: 1, APPEND: 2, EXPIRE: 3, REMOVE: 4, CLEAR: 5 });

export const CHANGE_HEADER_BYTES = 20;
const BUFFER_BYTES = 16 * 1024;
/** A buffer that a long value has enlarged beyond this is not kept. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024;

/** Collects the changes of one frame, after space that is reserved for the frame header. */
export class ChangeBuffer {
  #bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  #end = FRAME_HEADER_BYTES;

  get payloadBytes(): number {
    return this.#end - FRAME_HEADER_BYTES;
  }

  get frame(): Buffer {
    return this.#bytes.subarray(0, this.#end);
  }

  reset(): void {
    this.#end = FRAME_HEADER_BYTES;
    if (this.#bytes.length > KEPT_BYTES_MAX) this.#bytes = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  }

  add(change: number, key: Key, type = 0, value: Source = "", from = 0, expiresAtMs = NEVER): void {
    const at = this.#begin(change, key, type, value.length, from, expiresAtMs);
    if (typeof value === "string") this.#bytes.write(value, at, "latin1");
    else this.#bytes.set(value, at);
  }

  /** Adds the change that recreates a record. */
  addRecord(key: Key, { memory }: Stripe, record: number): void {
    const view = memory.view(record);
    const length = lengthOf(view, offsetOf(record));
    const type = typeOf(view, offsetOf(record));
    const at = this.#begin(Change.PUT, key, type, length, 0, expiryOf(view, offsetOf(record)));
    readValue(memory, record, 0, length, this.#bytes, at);
  }

  /** A frame with only the removals among the changes that follow the first `skippedBytes` of the payload. */
  removalsFrame(skippedBytes: number): Buffer {
    const bytes = this.#bytes;
    const pieces = [bytes.subarray(0, FRAME_HEADER_BYTES)];
    for (let at = FRAME_HEADER_BYTES + skippedBytes; at < this.#end;) {
      const end = at + CHANGE_HEADER_BYTES + bytes.readUInt16LE(at + 2) + bytes.readUInt32LE(at + 4);
      if (bytes[at] === Change.REMOVE) pieces.push(bytes.subarray(at, end));
      at = end;
    }
    return Buffer.concat(pieces);
  }

  /** Writes the header and key of a change, and returns the offset for its value. */
  #begin(change: number, key: Key, type: number, length: number, from: number, expiresAtMs: number): number {
    const start = this.#end;
    const keyLength = key.byteLength;
    const end = start + CHANGE_HEADER_BYTES + keyLength + length;
    if (end > this.#bytes.length) {
      const grown = Buffer.allocUnsafeSlow(end + this.#bytes.length);
      this.#bytes.copy(grown, 0, 0, start);
      this.#bytes = grown;
    }
    const bytes = this.#bytes;
    bytes.writeUInt8(change, start);
    bytes.writeUInt8(type, start + 1);
    bytes.writeUInt16LE(keyLength, start + 2);
    bytes.writeUInt32LE(length, start + 4);
    bytes.writeUInt32LE(from, start + 8);
    bytes.writeDoubleLE(expiresAtMs, start + 12);
    for (let at = 0; at < keyLength; at++)
      bytes[start + CHANGE_HEADER_BYTES + at] = key.view.getUint8(key.offset + at);
    this.#end = end;
    return end - length;
  }
}

class ReplayedWrite extends Write {
  from = 0;
}

/** Applies the changes of a frame. Returns false if they are malformed, and throws CREMA_CAPACITY. */
export function replayChanges(engine: Engine, stage: KeyStage, payload: Buffer): boolean {
  return everyChange(payload, (change, key, write) => {
    if (change === Change.CLEAR) {
      for (const stripe of engine.stripes) engine.exclusive(stripe, clear);
      return true;
    }
    const writer = WRITERS[change];
    if (writer === undefined) return false;
    if (engine.write(stage.load(key), writer, write) === NO_ROOM) throw engine.capacityError();
    return true;
  });
}

/** Decodes the changes of a frame into one reused object. Returns false at the first that is malformed or that `accept` rejects. */
export function everyChange(
  payload: Buffer,
  accept: (change: number, key: Buffer, write: ReplayedWrite) => boolean,
): boolean {
  const write = new ReplayedWrite();
  for (let at = 0; at < payload.length;) {
    const keyStart = at + CHANGE_HEADER_BYTES;
    if (keyStart > payload.length) return false;
    const change = payload.readUInt8(at);
    const valueStart = keyStart + payload.readUInt16LE(at + 2);
    const end = valueStart + payload.readUInt32LE(at + 4);
    write.type = payload.readUInt8(at + 1);
    write.from = payload.readUInt32LE(at + 8);
    write.expiresAtMs = payload.readDoubleLE(at + 12);
    write.value = payload.subarray(valueStart, end);
    write.isAscii = write.type === ValueType.BYTES && isAscii(write.value);
    at = end;
    if (end > payload.length || write.type > ValueType.SESSION) return false;
    if (!accept(change, payload.subarray(keyStart, valueStart), write)) return false;
  }
  return true;
}

const WRITERS: Readonly<Record<number, (stripe: Stripe, key: Key, write: ReplayedWrite) => Outcome>> = {
  [Change.PUT]: operations.put,
  [Change.APPEND]: replayAppend,
  [Change.EXPIRE]: (stripe, key, { expiresAtMs }) => operations.expire(stripe, key, expiresAtMs),
  [Change.REMOVE]: operations.remove,
};

function replayAppend(stripe: Stripe, key: Key, write: ReplayedWrite): Outcome {
  const record = stripe.findForWrite(key);
  if (record === NONE) return REFUSED;
  const view = stripe.memory.view(record);
  if (isExtended(view, offsetOf(record)) && lengthOf(view, offsetOf(record)) === write.from)
    return stripe.append(key, record, write);
  // The snapshot has these bytes already, but an earlier change in the log may have set back the expiry.
  return stripe.expire(key, record, write.expiresAtMs);
}
