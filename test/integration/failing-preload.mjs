// Loaded with `node --import` into a node under test. Storing the key `poison:<how>` throws, exhausts the heap, or never returns.
// It hooks the language, because the product is one bundle: the store reads the characters of a key when it inserts it.
import { writeSync } from "node:fs";

const { charCodeAt } = String.prototype;

String.prototype.charCodeAt = function (at) {
  if (at !== 0 || !this.startsWith("poison:") || !new Error().stack.includes("SegmentKeyspace.insert"))
    return charCodeAt.call(this, at);
  if (this.includes("throw")) throw new RangeError("planted failure");
  if (this.includes("hang")) {
    writeSync(1, '{"msg":"hanging"}\n');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }
  for (const held = []; ;) held.push(new Array(1_000_000).fill(1.5));
};
