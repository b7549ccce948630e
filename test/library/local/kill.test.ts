/** A persistent store is killed at random moments, often in the middle of a snapshot. Runs the built package. */
// @tier full-timing
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { LocalStore } from "../../../src/library/local/index.ts";
import { amount } from "../../support/amount.ts";
import { applyStep } from "./kill-program.mjs";
import { contentsOfStore } from "./model.ts";

const PROGRAM = new URL("kill-program.mjs", import.meta.url).pathname;

test.each([
  ["always", 300],
  ["interval:5", 2_000],
  ["never", 2_000],
])("with fsync %s, kill -9 loses no write that returned and halves none", async (fsync, stepsMax) => {
  const root = mkdtempSync(join(tmpdir(), "crema-kill-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [directory, receipts] = [join(root, "store"), join(root, "receipts")];
  const expected = new LocalStore();
  let steps = 0;
  for (let kills = 0; kills < amount(4, 60); kills++) {
    const descriptor = openSync(receipts, "w");
    const child = spawn(process.execPath, [PROGRAM, "run", directory, fsync, String(steps)], {
      stdio: ["ignore", "inherit", "inherit", descriptor],
    });
    closeSync(descriptor);
    const exit = once(child, "exit");
    try {
      await expect
        .poll(() => statSync(receipts).size, { interval: 2 })
        .toBeGreaterThan(Math.random() * stepsMax);
      if (kills === 0)
        await expect(LocalStore.open({ directory })).rejects.toMatchObject({ code: "CREMA_STORE_LOCKED" });
    } finally {
      child.kill("SIGKILL");
      await exit;
    }
    for (let left = statSync(receipts).size; left > 0; left--) applyStep(expected, steps++);

    const store = await LocalStore.open({ directory });
    const found = contentsOfStore(store);
    store.close();
    // The write that was running may have reached the log.
    if (!isDeepStrictEqual(found, contentsOfStore(expected))) applyStep(expected, steps++);
    expect(found).toEqual(contentsOfStore(expected));
  }
  expect(readdirSync(directory).filter((name) => /^lock|tmp$/.test(name))).toEqual([]);
  expect(readdirSync(directory).some((name) => name.startsWith("snapshot"))).toBe(true);
});
