/**
 * This module is preloaded into a node with `--import`. On SIGUSR2 it prints how many bytes each function has copied since the last signal,
 * between buffers or between a buffer and a string. It cannot see the copies of constructors, WebAssembly or the kernel.
 */
import { Buffer } from "node:buffer";

/** Smaller copies are headers and keys. */
const COUNTED_BYTES_MIN = 1_024;
const TYPED_ARRAY = Object.getPrototypeOf(Uint8Array.prototype);

type Measure = (result: never, args: never[], target: Uint8Array) => number;
const written: Measure = (bytes: number) => bytes;
const created: Measure = (copy: string | Uint8Array) =>
  typeof copy === "string" ? copy.length : copy.byteLength;

const COPYING_METHODS: readonly (readonly [owner: object, names: string, measure: Measure])[] = [
  [Buffer, "concat", created],
  [Buffer.prototype, "copy latin1Write utf8Write", written],
  [Buffer.prototype, "latin1Slice utf8Slice", created],
  [TYPED_ARRAY, "slice", created],
  [TYPED_ARRAY, "set", (_, [source]: Uint8Array[]) => source.byteLength],
  [
    TYPED_ARRAY,
    "copyWithin",
    (_, [, start, end]: number[], target) => target.subarray(start, end).byteLength,
  ],
];

let counts: Record<string, number> = {};
/** Some of the methods call each other. */
let depth = 0;

for (const [owner, names, measure] of COPYING_METHODS)
  for (const name of names.split(" "))
    owner[name] = new Proxy(owner[name], {
      apply(method, target, args) {
        depth++;
        try {
          const result = Reflect.apply(method, target, args);
          if (depth === 1) note(measure(result as never, args as never[], target));
          return result;
        } finally {
          depth--;
        }
      },
    });

function note(bytes: number): void {
  if (!(bytes >= COUNTED_BYTES_MIN)) return;
  const frames = new Error().stack
    .split("\n")
    .filter((line) => line.includes("file:") && !line.includes(import.meta.url));
  const site = frames
    .slice(0, 2)
    .map((line) => /at (\S+)/.exec(line)?.[1])
    .join(" from ");
  counts[site] = (counts[site] ?? 0) + bytes;
}

process.on("SIGUSR2", () => {
  console.log(JSON.stringify({ counts }));
  counts = {};
});
