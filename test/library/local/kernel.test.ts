/** The WebAssembly kernel agrees with the engine, and a store works without it. The model and thread tests cover it too. */
// @tier full-compute
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { Worker } from "node:worker_threads";
import * as fc from "fast-check";
import { afterEach, expect, test, vi } from "vitest";
import { BINARIES_FILE, compileKernel } from "../../../packaging/kernel-build.ts";
import { LocalStore, PackedValues, SharedStore } from "../../../src/library/local/index.ts";
import { checkInvariants } from "./invariants.ts";

const MIB = 1 << 20;

afterEach(() => void vi.useRealTimers());

test("the committed binaries are those of the source (npm run build:kernel)", async () => {
  expect(readFileSync(BINARIES_FILE, "utf8")).toBe(await compileKernel());
});

test.each([
  ["private", (options) => new LocalStore(options)],
  ["shared", (options) => SharedStore.create(options)],
])("a %s store gives the same results with and without the kernel, around its limits", async (_, create) => {
  vi.useFakeTimers({ toFake: ["Date"] });
  const stores = [true, false].map((webAssembly) => create({ maxBytes: 32 * MIB, webAssembly }));
  expect(stores.map((store) => store.stats().usesWebAssembly)).toEqual([true, false]);
  for (const store of stores) for (let at = 0; at < 15_000; at++) store.set(`filler:${at}`, String(at));
  const key = fc.oneof(
    fc.integer({ min: 1, max: 60 }).map((length) => "k".repeat(length)),
    fc.nat(20_000).map((at) => `filler:${at}`),
  );
  const write = fc.tuple(
    key,
    fc.oneof(fc.nat(9), fc.integer({ min: 505, max: 520 })),
    fc.constantFrom("a", "é", 0xff),
    fc.constantFrom(0, 5, 9),
  );
  const many = { maxLength: 40, size: "max" } as const;
  const property = fc.property(
    fc.array(write, many),
    fc.array(key, many),
    fc.constantFrom(1, 16, 4_096, 65_536),
    (writes, keys, alignment) => {
      vi.setSystemTime(Date.now() + 1);
      const [own, expected] = stores.map((store) => {
        for (const [name, length, fill, ttlMs] of writes)
          store.set(name, typeof fill === "string" ? fill.repeat(length) : Buffer.alloc(length, fill), {
            ttlMs,
          });
        const { bytes, offsets, lengths } = store.getPacked(keys, new PackedValues({ alignment }));
        const singles = keys.map((name) => [
          store.get(name),
          store.getBytes(Buffer.from(name))?.join(),
          store.ttl(name),
        ]);
        return [
          Buffer.from(bytes).toString("latin1"),
          offsets.join(),
          lengths.join(),
          singles,
          store.stats().hits,
        ];
      });
      expect(own).toEqual(expected);
    },
  );
  await fc.assert(property, { numRuns: 150 });
  checkInvariants(stores[0]);
});

test("the kernel does the common calls itself, also beyond 2 GiB of its memory", () => {
  const store = new LocalStore({ maxBytes: 4_000 * MIB });
  const { kernel, context } = store.core.engine;
  // As if another stripe had the lower blocks.
  context.control.owners.fill(2, 2, 50_000);
  store.set("key", "old");
  expect(kernel.overwrite("key", "new", 0)).toBe(true);
  expect(kernel.text(kernel.read("key"))).toBe("new");
  const packed = new PackedValues();
  packed.begin(2);
  expect([kernel.readPacked(["none", "key"], 0, packed), Buffer.from(packed.bytes).toString()]).toEqual([
    2,
    "new",
  ]);
});

test("a worker takes the scratch space of one that has ended, and does without the kernel if none has", async () => {
  const { handle } = SharedStore.create({ maxBytes: 16 * MIB });
  const { memory, threadsAt, threads } = handle.parts.storage.kernelMemory;
  const owners = new Int32Array(memory.buffer, threadsAt, threads);
  const program = `
    const { parentPort, workerData } = require("node:worker_threads");
    parentPort.postMessage(require("./lib/cjs/local.js").SharedStore.attach(workerData).stats().usesWebAssembly);`;
  const getsKernel = async () => {
    const worker = new Worker(program, { eval: true, workerData: handle, execArgv: [] });
    const [[result]] = await Promise.all([once(worker, "message"), once(worker, "exit")]);
    return result;
  };
  // This thread has all but one.
  owners.fill(owners[0], 0, threads - 1);
  expect([await getsKernel(), await getsKernel()]).toEqual([true, true]);
  owners.fill(owners[0]);
  expect(await getsKernel()).toBe(false);
});

test.each([
  ["without WebAssembly", "", "delete globalThis.WebAssembly;"],
  ["with too little address space for the kernel", "ulimit -v 4000000;", ""],
])("stores work %s", (_, shell, preamble) => {
  const program = `${preamble}
    const { LocalStore, SharedStore } = require("./lib/cjs/local.js");
    for (const store of [new LocalStore({ maxBytes: 1 << 25 }), SharedStore.create({ maxBytes: 1 << 25 })])
      console.log(store.set("key", "value"), store.get("key"));`;
  const output = execFileSync("sh", ["-c", `${shell} exec "$0" "$@"`, process.execPath, "-e", program]);
  expect(output.toString()).toBe("true value\n".repeat(2));
});

test("a store leaves the last WebAssembly memory of a limited address space to Node.js", () => {
  const program = `const store = new (require("./lib/cjs/local.js").LocalStore)({ maxBytes: 1 << 25 });
    new WebAssembly.Memory({ initial: 1 });
    console.log(store.stats().usesWebAssembly);`;
  const output = execFileSync("sh", [
    "-c",
    'ulimit -v 16000000; exec "$0" "$@"',
    process.execPath,
    "-e",
    program,
  ]);
  expect(output.toString()).toBe("false\n");
});
