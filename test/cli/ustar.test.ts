import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ARCHIVE_END, type ArchivedFile, archiveEntry } from "../../cli/operator/ustar.ts";

const WRITTEN_AT_MS = Date.UTC(2026, 11, 24, 6, 5, 45);

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "crema-tar-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

/** What the system's tar makes of `files`: their bytes by path. */
function unpacked(files: readonly ArchivedFile[]): ReadonlyMap<string, Buffer> {
  const into = mkdtempSync(join(folder, "into-"));
  const archive = Buffer.concat([...files.map((file) => archiveEntry(file, WRITTEN_AT_MS)), ARCHIVE_END]);
  execFileSync("tar", ["-x", "-C", into], { input: archive, stdio: ["pipe", "pipe", "inherit"] });
  const found = readdirSync(into, { recursive: true, encoding: "utf8" }).filter((path) =>
    statSync(join(into, path)).isFile(),
  );
  return new Map(found.map((path) => [path, readFileSync(join(into, path))]));
}

describe("an archive", () => {
  it("is unpacked by the system's tar, with its times", () => {
    const files = [
      { path: "a/status.txt", contents: "two\nlines\n" },
      { path: "a/b/empty", contents: "" },
      { path: "a/b/ä", contents: "ä".repeat(256) },
    ];
    expect([...unpacked(files)].sort()).toEqual(
      files.map(({ path, contents }) => [path, Buffer.from(contents)]).sort(),
    );
    writeFileSync(join(folder, "a.tar"), archiveEntry({ path: "x", contents: "1" }, WRITTEN_AT_MS));
    const listed = execFileSync("tar", ["-tvf", join(folder, "a.tar")], {
      env: { ...process.env, TZ: "UTC" },
      stdio: ["ignore", "pipe", "ignore"],
    });
    expect(listed.toString()).toMatch(/^-rw-r--r-- .* 1 2026-12-24 06:05(:45)? x\n$/);
  });

  it("has whole files of any name and length that fits, in any order", async () => {
    const part = fc
      .string({ unit: "grapheme", minLength: 1, maxLength: 60 })
      .map((text) => text.replaceAll(/[/\0]/g, "_"))
      .filter((text) => text !== "." && text !== ".." && Buffer.byteLength(text) <= 90);
    const file = fc.record({
      // Not in each other's way: a folder is no file.
      path: fc.tuple(part, part).map(([outer, inner]) => `folder ${outer}/${inner}`),
      contents: fc.uint8Array({ maxLength: 1_100 }),
    });
    const files = fc.uniqueArray(file, { selector: ({ path }) => path.normalize(), maxLength: 20 });
    await fc.assert(
      fc.property(files, (given) => {
        const found = unpacked(given);
        expect(found.size).toBe(given.length);
        for (const { path, contents } of given)
          expect([path, found.get(path)]).toEqual([path, Buffer.from(contents)]);
      }),
      { numRuns: 30 },
    );
  });

  it.each([
    ["100 bytes", "n".repeat(100)],
    ["a folder of 155 bytes and a name of 100", `${"f".repeat(155)}/${"n".repeat(100)}`],
    ["more folders than a name has room for", `${"f/".repeat(77)}${"n".repeat(100)}`],
  ])("takes a path of %s", (_what, path) => {
    expect([...unpacked([{ path, contents: "1" }]).keys()]).toEqual([path]);
  });

  it.each([
    ["path too long for the archive", "n".repeat(101)],
    ["path too long for the archive", `${"f".repeat(156)}/${"n".repeat(100)}`],
    ["path too long for the archive", `/${"n".repeat(101)}`],
    ["not a file path", ""],
    ["not a file path", "folder/"],
    ["not a file path", "a\0b"],
  ])("refuses what is %s: %j", (why, path) => {
    expect(() => archiveEntry({ path, contents: "1" }, 0)).toThrow(why);
  });
});
