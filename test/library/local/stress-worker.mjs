/** Uses a shared store until it is terminated: recorded calls on a few keys, among others that make the store grow and compact. */
import { workerData } from "node:worker_threads";
import { PackedValues, SharedStore } from "../../../lib/local.js";
import { CALLS_MAX, DELETE, GET, record, SET, SET_IF_ABSENT, TORN } from "./history.mjs";

const { handle, history, clock, number, keys } = workerData;
const store = SharedStore.attach(handle);
const below = (bound) => Math.floor(Math.random() * bound);
/** Most overwrites happen in place, some move the record, and a few need extents. The kernel reads those of up to 128 words. */
const wordsOf = (id) =>
  id % 211 === 0 ? 20_000 : id % 3 === 0 ? 2 + (id % 200) : Math.floor(id / 50) % 2 === 0 ? 120 : 1_000;
const bytesOf = (id) => new Uint8Array(new Int32Array(wordsOf(id)).fill(id).buffer);

function idOf(bytes) {
  if (bytes === null) return 0;
  const id = bytes.length < 4 ? TORN : Buffer.from(bytes.buffer, bytes.byteOffset).readInt32LE();
  return id > 0 && Buffer.compare(bytes, bytesOf(id)) === 0 ? id : TORN;
}

const target = new Uint8Array(80_000);
const packed = new PackedValues();
const READS = [
  (key) => store.getBytes(key),
  (key) => store.getView(key),
  (key) => store.getPacked([`filler:${number}:1`, key], packed).at(1),
  (key) => {
    const length = store.getInto(key, target);
    return length < 0 ? null : target.subarray(0, length);
  },
];

for (let step = 0; ; step++) {
  for (let filler = 2 * step; filler < 2 * step + 2; filler++)
    if (filler < 2 * CALLS_MAX) store.set(`filler:${number}:${filler}`, String(filler));
  if (step >= CALLS_MAX) {
    store.set(`filler:${number}`, bytesOf(step));
    continue;
  }
  const key = below(keys);
  const name = `key:${key}`;
  const id = 1 + number * CALLS_MAX + step;
  const [kind, call] = [
    [GET, () => idOf(READS[below(READS.length)](name))],
    [SET, () => store.set(name, bytesOf(id))],
    [SET_IF_ABSENT, () => store.set(name, bytesOf(id), { ifAbsent: true })],
    [DELETE, () => store.delete(name)],
  ][[0, 0, 0, 0, 1, 1, 1, 1, 2, 3][below(10)]];
  record(history, clock, key, kind, id, call);
}
