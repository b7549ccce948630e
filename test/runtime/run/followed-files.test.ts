import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { FollowedFiles, warnIfOthersRead } from "../../../src/runtime/run/followed-files.ts";

function newFile(text: string): string {
  const folder = mkdtempSync(join(tmpdir(), "crema-followed-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "file");
  writeFileSync(path, text);
  return path;
}

test("whoever may read a secret besides its owner is warned about", async () => {
  const path = newFile("s3cr3t");
  const warnings = new Map<number, number>();
  for (const mode of [0o600, 0o400, 0o640, 0o660, 0o644, 0o602]) {
    const lines: string[] = [];
    chmodSync(path, mode);
    await warnIfOthersRead(path, (_level, line) => lines.push(line));
    warnings.set(mode, lines.length);
  }
  expect([...warnings.values()]).toEqual([0, 0, 1, 1, 1, 1]);
});

test("what a file says is taken when it changes, and kept while it says nothing useful", async () => {
  const path = newFile("1");
  const taken: number[] = [];
  const lines: string[] = [];
  const take = ([content]: readonly Buffer[]): void => {
    const number = Number(content);
    if (!(number > 0)) throw new Error("no number");
    taken.push(number);
  };
  const file = await FollowedFiles.open([path], take, (level, line) => lines.push(`${level} ${line}`));
  onTestFinished(() => file.close());
  for (const text of ["1", "2", "x", "x", "3"]) {
    writeFileSync(path, text);
    await file.readAgain();
  }
  expect(taken).toEqual([1, 2, 3]);
  expect(lines.filter((line) => line.startsWith("warn"))).toEqual([
    "warn no number; the previous contents remain in effect",
  ]);
  await expect(FollowedFiles.open([`${path}.gone`], take, () => {})).rejects.toThrow("ENOENT");
});
