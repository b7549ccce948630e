/** Releases up to 0.9.0 wrote the file of `SqliteStorage` with libsql. It passes between them and this release. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { ROOT } from "../architecture/imports.ts";
import { oldRelease, releasesSince } from "./old-release.ts";

/** More than one page of `load`. */
const KEYS = 1_200;

/** Checks that the file has exactly what the previous round wrote, writes a round of its own, and then closes the file or is killed. */
const PROGRAM = `
  import { deepStrictEqual } from "node:assert";
  const [module, file, roundText, end] = process.argv.slice(1);
  const round = Number(roundText);
  const changesOf = (round) => Array.from({ length: ${KEYS} }, (_, at) => ({
    key: Buffer.from([0, 255, at >> 8, at & 255]),
    value: (at + round) % 7 === 0 ? null : Buffer.alloc(at % 100 === 1 ? 20_000 : at % 100, at + round),
  }));
  const storage = new (await import(module)).SqliteStorage(file);
  const found = await Array.fromAsync(storage.load(), ([key, value]) => ({ key: Buffer.from(key), value: Buffer.from(value) }));
  found.sort((one, other) => one.key.compare(other.key));
  deepStrictEqual(found, round === 0 ? [] : changesOf(round - 1).filter(({ value }) => value !== null));
  await storage.write(changesOf(round));
  if (end === "kill") process.kill(process.pid, "SIGKILL");
  await storage.close();
`;

test.for(releasesSince("0.3.0").flatMap((release) => ["close", "kill"].map((end) => [release, end])))(
  "a SQLite file of %s opens whole after a %s, and again in that release",
  ([release, end], context) => {
    const folder = mkdtempSync(join(tmpdir(), "crema-sqlite-"));
    context.onTestFinished(() => rmSync(folder, { recursive: true }));
    const file = join(folder, "eventual.db");
    const old = oldRelease(context, release);
    for (const [round, build] of [old, ROOT, old, ROOT].entries()) {
      const argv = [
        "--input-type=module",
        "-e",
        PROGRAM,
        join(build, "lib/sqlite.js"),
        file,
        `${round}`,
        end,
      ];
      const { status, signal, stderr } = spawnSync(process.execPath, argv, { encoding: "utf8" });
      expect([signal ?? status, stderr]).toEqual([end === "kill" ? "SIGKILL" : 0, ""]);
      // No checkpoint has run, so the last batch is only in the write-ahead log.
      if (end === "kill") expect(statSync(`${file}-wal`).size).toBeGreaterThan(100_000);
    }
  },
);
