/**
 * Backups under a key of their own, by the commands that people type.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it } from "vitest";
import { ROOT } from "../../architecture/imports.ts";
import { sharedCluster } from "../harness.ts";
import type { NodeProcess } from "../node-process.ts";
import {
  type CommandEnd,
  crema,
  cremaWith,
  firstDifference,
  readAll,
  redisAt,
  type Stored,
  storeAll,
  testFolder,
} from "./backup-process.ts";

const MARK = "nobody else reads this";
const stored: Stored = new Map(
  Array.from({ length: 1_000 }, (_, at) => [
    `key:${at}`,
    { value: Buffer.from(`${MARK} ${at} `.repeat(at % 30)), ttlMs: null },
  ]),
);

const [source, target] = [sharedCluster(1), sharedCluster(1)];
let from: NodeProcess;
let to: NodeProcess;

async function start(): Promise<void> {
  [[from], [to]] = await Promise.all([source(), target()]);
  await storeAll(redisAt(from), stored);
}

/** A new key, as people make it. */
async function keyIn(folder: string, name: string): Promise<string> {
  const { output } = await crema(from, "secret");
  const path = join(folder, name);
  writeFileSync(path, output, { mode: 0o600 });
  return path;
}

async function expectRestored(): Promise<void> {
  const client = redisAt(to);
  expect(await client.dbsize()).toBe(stored.size);
  expect(firstDifference(stored, await readAll(client, stored.keys()))).toBeNull();
}

const failure = (message: string | RegExp): unknown => ({
  code: 1,
  output: "",
  errors: expect.stringMatching(message),
});

it("a backup with a key file is read by nobody without it, and restored with it", async () => {
  await start();
  const folder = await testFolder();
  const [key, other] = [await keyIn(folder, "backup.key"), await keyIn(folder, "other.key")];
  const path = join(folder, "monday.crema");
  const taken = await crema(from, "backup", "--out", path, "--key-file", key);
  expect(taken, taken.errors).toMatchObject({ code: 0, errors: "" });
  expect(taken.output).toMatch(/^4 shards, 1,000 keys .*wrote .*B to .*monday\.crema, encrypted$/m);
  const file = readFileSync(path, "latin1");
  expect(file).not.toContain(MARK.slice(0, 8));
  expect(file).not.toContain("key:1");

  expect(await crema(to, "restore", "--in", path)).toEqual(
    failure(/^crema: .*monday\.crema is encrypted: specify its key with --key-file\n$/),
  );
  expect(await crema(to, "restore", "--in", path, "--key-file", other)).toEqual(
    failure(/monday\.crema was encrypted with a key that is not in .*other\.key\n$/),
  );
  const cut = join(folder, "cut.crema");
  writeFileSync(cut, readFileSync(path).subarray(0, -100));
  expect(await crema(to, "restore", "--in", cut, "--key-file", key)).toEqual(
    failure(/cut\.crema is damaged at byte \d+: unexpected end of file\n$/),
  );
  expect(await redisAt(to).dbsize()).toBe(0);

  // A new key above the old one.
  writeFileSync(key, `${readFileSync(other, "utf8")}${readFileSync(key, "utf8")}`);
  const environment = { CREMA_BACKUP_KEY_FILE: key };
  const verified = await cremaWith(environment, to, "backup", "verify", path);
  expect(verified.output).toMatch(/monday\.crema is valid: 1,000 keys .*\n.*, encrypted\n$/);
  expect(await cremaWith(environment, to, "restore", "--in", path)).toMatchObject({ code: 0, errors: "" });
  await expectRestored();
});

it("an encrypted backup goes through pipes, and is not restored without its key", async () => {
  await start();
  const folder = await testFolder();
  const key = await keyIn(folder, "backup.key");
  const program = `"${process.execPath}" "${ROOT}lib/crema.js"`;
  const through = async (more: string): Promise<CommandEnd> => {
    const line = `set -o pipefail; ${program} backup --out - --key-file "${key}" --http ${from.ready.http} | ${program} restore --in - --http ${to.ready.http} ${more}`;
    const child = spawn("bash", ["-c", line]);
    const ended = once(child, "exit");
    const [output, errors] = await Promise.all([text(child.stdout), text(child.stderr)]);
    return { code: (await ended)[0], output, errors };
  };
  const refused = await through("");
  expect(refused.code).toBe(1);
  expect(refused.errors).toContain("crema: - is encrypted: specify its key with --key-file\n");
  expect(await redisAt(to).dbsize()).toBe(0);
  const { code, output, errors } = await through(`--key-file "${key}"`);
  expect(code, errors).toBe(0);
  expect(output).toMatch(/^restored 1,000 keys, /m);
  await expectRestored();
});

it("a key file that cannot keep a secret is refused or warned about, and so is a backup that anybody can have made", async () => {
  await start();
  const folder = await testFolder();
  const [path, key] = [join(folder, "open.crema"), await keyIn(folder, "backup.key")];
  const secret = readFileSync(key, "utf8");
  writeFileSync(key, `${secret}plain\n`);
  expect(await crema(from, "backup", "--out", path, "--key-file", key)).toEqual(
    failure(/^crema: the key file .*backup\.key contains 'plain'; only keys are allowed\n$/),
  );
  expect(await crema(from, "backup", "--out", path, "--key-file", join(folder, "none.key"))).toEqual(
    failure(/^crema: the key file .*none\.key cannot be used: ENOENT/),
  );
  expect(await crema(from, "backup", "--out", path)).toMatchObject({ code: 0, errors: "" });

  writeFileSync(key, secret);
  expect(await crema(to, "restore", "--in", path, "--key-file", key)).toEqual(
    failure(/open\.crema is not encrypted, so its origin cannot be verified/),
  );
  expect(await redisAt(to).dbsize()).toBe(0);
  chmodSync(key, 0o644);
  expect(
    await cremaWith({ CREMA_BACKUP_KEY_FILE: key }, from, "backup", "--out", path, "--force"),
  ).toMatchObject({
    code: 0,
    output: expect.stringMatching(/, encrypted\n$/),
    errors: `crema: ${key} is readable or writable by other users: run chmod 600\n`,
  });
});
