/**
 * Carries the keys of a filled store to its parts. A store cannot move to another thread, so the keys travel in plain buffers, each
 * of which holds changes as a snapshot does (disk/changes.ts).
 */
import { Buffer } from "node:buffer";
import { types } from "node:util";
import { CremaError } from "../../foundation/base/errors.ts";
import { checkedInteger } from "./arguments.ts";
import { Change, ChangeBuffer, everyChange } from "./disk/changes.ts";
import { FRAME_HEADER_BYTES } from "./disk/frames.ts";
import type { Engine } from "./engine/engine.ts";
import { KeyStage } from "./engine/key.ts";
import { NONE } from "./engine/layout.ts";
import { put } from "./engine/operations.ts";
import { NO_ROOM } from "./engine/write.ts";
import { binaryKeys } from "./inspection.ts";
import { checkedRouting, PARTS_MAX } from "./options.ts";
import { partOf } from "./parts.ts";
import type { StoreCore } from "./store-core.ts";
import type { Part, Routing } from "./store-types.ts";

/** The keys of one part, from {@link EmbeddedStore.split}. Pass it as `workerData` or with `postMessage`. */
export interface PartData {
  /** The `part` option of the store that takes these keys. */
  readonly part: Part;
  /** The keys and values, in a private format. As a transfer list, they reach a worker without another copy. */
  readonly buffers: ArrayBuffer[];
}

const BUFFER_BYTES = 256 * 1024;
const MALFORMED = "expected an element of the result of split(), whose buffers were not transferred away";

export function splitStore(engine: Engine, count: number, routing: Routing): PartData[] {
  checkedRouting(routing);
  const parts = Array.from(
    { length: checkedInteger("count", count, 1, PARTS_MAX) },
    (_, index): PartData => ({ part: { index, count, routing }, buffers: [] }),
  );
  const unfinished = new Map<PartData, ChangeBuffer>();
  const stage = new KeyStage(engine.context.hasher);
  for (const name of binaryKeys(() => engine)) {
    const key = stage.load(Buffer.from(name, "latin1"));
    const data = parts[partOf(key, count, routing)] as PartData;
    const changes = unfinished.get(data) ?? new ChangeBuffer();
    unfinished.set(data, changes);
    engine.exclusive(engine.stripeOf(key.hash), (stripe) => {
      const record = stripe.lookUp(key);
      if (record !== NONE) changes.addRecord(key, stripe, record);
    });
    if (changes.payloadBytes >= BUFFER_BYTES) finishBuffer(data, changes);
  }
  for (const [data, changes] of unfinished) if (changes.payloadBytes > 0) finishBuffer(data, changes);
  return parts;
}

function finishBuffer({ buffers }: PartData, changes: ChangeBuffer): void {
  buffers.push(new Uint8Array(changes.frame.subarray(FRAME_HEADER_BYTES)).buffer);
  changes.reset();
}

export function importPart(core: StoreCore, data: PartData): void {
  const { payloads, keys, keyBytes } = checkedPayloads(core, data);
  const engine = core.beginWrites(keys, keyBytes);
  const nowMs = Date.now();
  let stored = 0;
  const isComplete = payloads.every((payload) =>
    everyChange(payload, (_, key, write) => {
      if (write.expiresAtMs <= nowMs) return true;
      core.persistence?.continueWrites();
      if (engine.write(core.key(key), put, write) === NO_ROOM) return false;
      stored++;
      return true;
    }),
  );
  core.endWrites();
  if (isComplete) return;
  const error = engine.capacityError();
  if (stored === 0) throw error;
  throw new CremaError(error.code, `${error.message}; ${stored} of ${keys} keys were stored`, {
    ambiguous: true,
  });
}

function checkedPayloads(core: StoreCore, data: PartData) {
  if (!Array.isArray(data?.buffers)) throw new TypeError(MALFORMED);
  let keys = 0;
  let keyBytes = 0;
  const payloads = data.buffers.map((buffer) => {
    if (!types.isArrayBuffer(buffer) || buffer.byteLength === 0) throw new TypeError(MALFORMED);
    const payload = Buffer.from(buffer);
    const isValid = everyChange(payload, (change, key, { value }) => {
      if (change !== Change.PUT) return false;
      core.admit(core.key(key));
      core.engine.checkLength(value.length);
      keys++;
      keyBytes += key.length;
      return true;
    });
    if (!isValid) throw new TypeError(MALFORMED);
    return payload;
  });
  return { payloads, keys, keyBytes };
}
