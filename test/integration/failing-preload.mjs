// Loaded with `node --import` into a node under test. Storing the key `poison:<how>` throws, exhausts the heap, or never returns.
// It hooks the language, not the product: only a shard's table of keys maps that key to an object while an entry is applied.
import { writeSync } from "node:fs";

const { set } = Map.prototype;

Map.prototype.set = function (key, value) {
  const result = set.call(this, key, value);
  if (typeof key !== "string" || !key.startsWith("poison:") || typeof value !== "object") return result;
  if (key.includes("throw")) throw new RangeError("planted failure");
  if (key.includes("hang")) {
    writeSync(1, '{"msg":"hanging"}\n');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }
  for (const held = []; ; ) held.push(new Array(1_000_000).fill(1.5));
};
