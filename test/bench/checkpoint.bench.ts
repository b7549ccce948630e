/**
 * Processor time for writing and loading checkpoints. Each step is a fresh process, as a start is.
 *
 *     npm run build && npx vitest bench --run test/bench/checkpoint.bench.ts
 */
import { equal } from "node:assert";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { bench, describe } from "vitest";
import { ROOT } from "../architecture/imports.ts";

const ROUNDS = 3;
const DATA = [
  { shards: 16, keys: 1_000_000, valueBytes: 64 },
  { shards: 1, keys: 1_000_000, valueBytes: 64 },
  { shards: 16, keys: 200_000, valueBytes: 1_024 },
];

function run(...args: (string | number)[]): { cpuMs: number; digest: string } {
  const program = join(ROOT, "test", "bench", "checkpoint-process.mjs");
  return JSON.parse(execFileSync(process.execPath, [program, ...args.map(String)], { encoding: "utf8" }));
}

function rowOf(folder: string, { shards, keys, valueBytes }: (typeof DATA)[number]): string {
  const file = join(folder, "shard");
  const written = run("write", file, shards, keys, valueBytes);
  const loadsMs = Array.from({ length: ROUNDS }, () => {
    const { cpuMs, digest } = run("load", file, shards);
    equal(digest, written.digest);
    return cpuMs;
  });
  const figures = [written.cpuMs, loadsMs.sort((a, b) => a - b)[ROUNDS >> 1]].map(Math.round).join(" | ");
  return `| ${keys.toLocaleString("en")} x ${valueBytes} B | ${shards} | ${figures} |`;
}

describe("checkpoints", () => {
  bench(
    "write and load",
    () => {
      const folder = mkdtempSync(join(tmpdir(), "crema-checkpoint-"));
      try {
        const rows = DATA.map((data) => rowOf(folder, data));
        const heading = "| keys | shards | write, ms | load, ms |";
        console.log([heading, "| --- | ---: | ---: | ---: |", ...rows].join("\n"));
      } finally {
        rmSync(folder, { recursive: true, force: true });
      }
    },
    { iterations: 1, warmupIterations: 0, time: 0, warmupTime: 0 },
  );
});
