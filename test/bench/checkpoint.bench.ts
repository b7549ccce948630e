/**
 * Processor time for writing and loading checkpoints, against release 0.2.0. Each step is a fresh process, as a start is.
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
import { releasedBuild } from "../upgrade/releases.ts";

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

function rowsOf(
  oldPackage: string,
  folder: string,
  { shards, keys, valueBytes }: (typeof DATA)[number],
): string[] {
  const sides = [
    { name: "0.2.0", path: oldPackage, form: "entries" },
    { name: "cluster version 2", path: ROOT, form: "entries" },
    { name: "cluster version 3", path: ROOT, form: "blocks" },
  ].map((side, at) => {
    const file = join(folder, String(at));
    const written = run("write", side.path, file, shards, keys, valueBytes, side.form);
    return { ...side, file, written, loadsMs: [] as number[] };
  });
  for (let round = 0; round < ROUNDS; round++) {
    for (const { path, file, written, loadsMs } of sides) {
      const { cpuMs, digest } = run("load", path, file, shards);
      equal(digest, written.digest);
      loadsMs.push(cpuMs);
    }
  }
  const medians = sides.map(({ loadsMs }) => loadsMs.sort((a, b) => a - b)[ROUNDS >> 1]);
  return sides.map(({ name, written }, at) => {
    const figures = [written.cpuMs, medians[at]].map(Math.round).join(" | ");
    const ratio = (medians[0] / medians[at]).toFixed(1);
    return `| ${keys.toLocaleString("en")} x ${valueBytes} B | ${shards} | ${name} | ${figures} | ${ratio} |`;
  });
}

describe("checkpoints", () => {
  bench(
    "against release 0.2.0",
    () => {
      const { folder: oldPackage, missing } = releasedBuild("0.2.0");
      if (oldPackage === null) throw new Error(missing);
      const folder = mkdtempSync(join(tmpdir(), "crema-checkpoint-"));
      try {
        const rows = DATA.flatMap((data) => rowsOf(oldPackage, folder, data));
        const heading = "| keys | shards | program | write, ms | load, ms | load, times as fast |";
        console.log([heading, "| --- | ---: | --- | ---: | ---: | ---: |", ...rows].join("\n"));
      } finally {
        rmSync(folder, { recursive: true, force: true });
      }
    },
    { iterations: 1, warmupIterations: 0, time: 0, warmupTime: 0 },
  );
});
