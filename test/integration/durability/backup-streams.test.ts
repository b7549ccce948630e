/**
 * Backups that go through pipes and devices: nothing but a file is ever replaced.
 */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { createReadStream, lstatSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { ROOT } from "../../architecture/imports.ts";
import { sharedCluster } from "../harness.ts";
import { crema, entriesOf, readAll, redisAt, type Stored, storeAll, testFolder } from "./backup-process.ts";

const KEYS = 3_000;
const keys: Stored = new Map(
  Array.from({ length: KEYS }, (_, at) => [`key:${at}`, { value: Buffer.alloc(500, `${at}`), ttlMs: null }]),
);

const [source, target] = [sharedCluster(1), sharedCluster(1)];

it("a backup through a pipe fills another cluster, and what is said goes elsewhere", async () => {
  const [[from], [to]] = await Promise.all([source(), target()]);
  await storeAll(redisAt(from), keys);
  const program = `"${process.execPath}" "${ROOT}lib/crema.js"`;
  const line = `set -o pipefail; ${program} backup --out - --http ${from.ready.http} | ${program} restore - --http ${to.ready.http}`;
  const child = spawn("bash", ["-c", line]);
  const ended = once(child, "exit");
  const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr)]);
  expect(await ended, errors).toEqual([0, null]);
  expect(output).toMatch(/^restored 3,000 keys, /m);
  expect(errors).toMatch(/^4 shards, 3,000 keys .*: wrote .+ to -/m);
  const client = redisAt(to);
  expect(await client.dbsize()).toBe(KEYS);
  expect((await readAll(client, ["key:7"])).get("key:7")?.value).toEqual(keys.get("key:7")?.value);
});

it("a restore from a pipe that was changed on its way stops at the part that is wrong", async () => {
  const [[from], [to]] = await Promise.all([source(), target()]);
  await storeAll(redisAt(from), keys);
  const path = join(await testFolder(), "changed.crema");
  expect(await crema(from, "backup", "--out", path)).toMatchObject({ code: 0 });
  const bytes = execFileSync("cat", [path], { maxBuffer: 64 * 1024 * 1024 });
  const at = bytes.length - 2_000;
  bytes[at] = (bytes[at] as number) ^ 1;
  const child = spawn(process.execPath, [
    `${ROOT}lib/crema.js`,
    "restore",
    "--in",
    "-",
    "--http",
    to.ready.http,
  ]);
  child.stdin.end(bytes);
  const ended = once(child, "exit");
  expect(await text(child.stderr)).toMatch(
    /- is damaged at byte \d+, in shard 0: .*\n.*stopped after \d+ keys/,
  );
  expect(await ended).toEqual([1, null]);
});

it("a reader that goes before the end is told in words", async () => {
  const [node] = await source();
  await storeAll(redisAt(node), keys);
  const program = `"${process.execPath}" "${ROOT}lib/crema.js"`;
  const child = spawn("bash", [
    "-c",
    `${program} backup --out - --http ${node.ready.http} | true; exit "\${PIPESTATUS[0]}"`,
  ]);
  const ended = once(child, "exit");
  expect(await text(child.stderr)).toBe(
    "crema: standard output was closed by its reader before the backup was complete\n",
  );
  expect(await ended).toEqual([1, null]);
});

it("a device stays a device, a pipe a pipe, and a link a link", async () => {
  const [node] = await source();
  await storeAll(redisAt(node), keys);
  const folder = await testFolder();
  for (const force of [[], ["--force"]]) {
    const full = await crema(node, "backup", "--out", "/dev/full", ...force);
    expect(full).toMatchObject({
      code: 1,
      errors: expect.stringContaining("/dev/full cannot be written: ENOSPC"),
    });
    expect(statSync("/dev/full").isCharacterDevice()).toBe(true);

    const pipe = join(folder, `pipe${force.length}`);
    execFileSync("mkfifo", [pipe]);
    const [written, read] = await Promise.all([
      crema(node, "backup", "--out", pipe, ...force),
      buffer(createReadStream(pipe)),
    ]);
    expect(written, written.errors).toMatchObject({ code: 0 });
    expect(statSync(pipe).isFIFO()).toBe(true);
    const copy = join(folder, `copy${force.length}.crema`);
    writeFileSync(copy, read);
    expect((await entriesOf(copy)).size).toBe(KEYS);
  }

  const [file, link] = [join(folder, "monday.crema"), join(folder, "latest.crema")];
  symlinkSync("monday.crema", link);
  for (const force of [[], ["--force"]])
    expect(await crema(node, "backup", "--out", link, ...force)).toMatchObject({ code: 0 });
  expect(lstatSync(link).isSymbolicLink()).toBe(true);
  expect((await entriesOf(file)).size).toBe(KEYS);
  expect(await crema(node, "backup", "--out", link)).toMatchObject({
    code: 1,
    errors: expect.stringContaining("already exists; use --force to replace it"),
  });
  expect(await crema(node, "backup", "--out", folder, "--force")).toMatchObject({
    code: 1,
    errors: expect.stringContaining("is a directory"),
  });
});
