/**
 * `npm run build:kernel` compiles the kernel of the embedded store to `kernel-binaries.ts`. That file is committed, so that
 * the sources run without a build. `test/library/local/kernel.test.ts` checks that it is current.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import asc from "assemblyscript/asc";
import { Counter, Field, STATE_BYTES } from "../src/library/local/engine/control.ts";
import { BLOCK_HEADER_BYTES, CHUNK_BYTES, CHUNK_USES_AT } from "../src/library/local/engine/layout.ts";
import { MISSING } from "../src/library/local/engine/operations.ts";
import { SLOTS } from "../src/library/local/engine/page-index.ts";
import * as record from "../src/library/local/engine/record.ts";
import * as scratch from "../src/library/local/kernel/scratch.ts";

export const BINARIES_FILE = "src/library/local/kernel/kernel-binaries.ts";

const { HEADER_BYTES, FLAGS_AT, LENGTH_AT, VERSION_AT, RECORD_USES_AT, ASCII, EXPIRES, NOT_PLAIN } = record;
const CONSTANTS = {
  ...{ HEADER_BYTES, FLAGS_AT, LENGTH_AT, VERSION_AT, RECORD_USES_AT, ASCII, EXPIRES, NOT_PLAIN },
  ...{ BLOCK_HEADER_BYTES, CHUNK_BYTES, CHUNK_USES_AT, SLOTS, STATE_BYTES, MISSING },
  LOCK_AT: 4 * Field.LOCK,
  DEPTH_AT: 4 * Field.DEPTH,
  VERSION_COUNTER_AT: 8 * Counter.VERSION,
  ...scratch,
};
const OPTIONS =
  "-O3 --runtime stub --noAssert --enable simd,threads --importMemory --noExportMemory --maximumMemory 65536";

/** The text of {@link BINARIES_FILE}. */
export async function compileKernel(): Promise<string> {
  return `// Generated from kernel.as by \`npm run build:kernel\`. Do not edit.

export const PRIVATE_BINARY: string =
  "${await compile(false)}";
export const SHARED_BINARY: string =
  "${await compile(true)}";
`;
}

async function compile(isShared: boolean): Promise<string> {
  const prelude = Object.entries(CONSTANTS).map(
    ([name, value]) => `const ${name}: ${value < 0 ? "i32" : "u32"} = ${value};`,
  );
  const source = `${prelude.join(" ")} const IS_SHARED = ${isShared}; ${readFileSync("src/library/local/kernel/kernel.as", "utf8")}`;
  let binary = "";
  const argv = [
    "kernel.ts",
    "--outFile",
    "kernel.wasm",
    ...OPTIONS.split(" "),
    ...(isShared ? ["--sharedMemory"] : []),
  ];
  const { error, stderr } = await asc.main(argv, {
    readFile: (name) => (name === "kernel.ts" ? source : null),
    writeFile: (_, contents) => {
      binary = Buffer.from(contents).toString("base64");
    },
  });
  if (error !== null) throw new Error(`cannot compile the kernel:\n${stderr.toString()}`, { cause: error });
  return binary;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeFileSync(BINARIES_FILE, await compileKernel());
