/** The sizing rules of the manual, on real processes. `npm run bench -- soak` runs the same load for longer. */
// @tier long
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { CremaProcess } from "../../bench/clusters/crema-process.ts";
import { askOnce } from "../../bench/load/ask-once.ts";
import { Overwriter } from "../../bench/soak/overwriter.ts";
import { allowedBy } from "../../bench/soak/sizing-rules.ts";
import { MIB, peak, runSoak } from "../../bench/soak/soak-run.ts";
import { folderBytes } from "../../support/folder-bytes.ts";
import { lacks, succeeds } from "../../support/requirements.ts";

const VALUE_BYTES = 32 * 1024;
const SOON = { timeout: 30_000, interval: 100 };
const keysOf = (mebibytes: number): number => (mebibytes * MIB) / VALUE_BYTES;

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "crema-disk-size-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function start(flags: Record<string, string>): Promise<CremaProcess> {
  const node = new CremaProcess("the node", flags);
  onTestFinished(() => node.server.kill());
  await node.untilReady();
  return node;
}

async function write(node: CremaProcess, mebibytes: number, rounds: number): Promise<void> {
  const writer = new Overwriter(node.respPort, VALUE_BYTES);
  onTestFinished(() => writer.close());
  for (let round = 0; round < rounds; round++) await writer.round(keysOf(mebibytes));
}

const ask = (node: CremaProcess, ...command: string[]) => askOnce(node.respPort, 30_000, ...command);

it.each([1, 16])(
  "a node with %i shards stays within the sizing rules for disk and memory",
  async (shards) => {
    const dataBytes = 32 * MIB;
    const { samples } = await runSoak({ shards, dataBytes, valueBytes: VALUE_BYTES, rounds: 12 });
    const allowed = allowedBy(dataBytes);
    expect(peak(samples, "diskBytes")).toBeGreaterThan(dataBytes);
    expect(peak(samples, "diskBytes")).toBeLessThan(allowed.diskBytes);
    expect(peak(samples, "residentBytes")).toBeGreaterThan(dataBytes);
    expect(peak(samples, "residentBytes")).toBeLessThan(allowed.residentBytes);
  },
  120_000,
);

it("the directories of a node and its read replica shrink with the data", async () => {
  const [own, replicas] = [newFolder(), newFolder()];
  const node = await start({ "data-dir": own, shards: "4" });
  await write(node, 64, 2);
  await start({ "data-dir": replicas, "replica-of": node.ready.cluster });
  await expect.poll(() => folderBytes(replicas), SOON).toBeGreaterThan(64 * MIB);
  expect(folderBytes(own)).toBeGreaterThan(96 * MIB);
  expect(await ask(node, "FLUSHALL")).toMatch(/^\+OK/);
  await expect.poll(() => folderBytes(own), SOON).toBeLessThan(64 * MIB);
  await expect.poll(() => folderBytes(replicas), SOON).toBeLessThan(16 * MIB);
}, 120_000);

const canMount =
  process.getuid?.() === 0 && succeeds("unshare", "-m", "mount", "-t", "tmpfs", "none", tmpdir());

function mountDisk(bytes: number): string {
  const disk = newFolder();
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${bytes}`, "none", disk]);
  onTestFinished(() => void execFileSync("umount", ["--lazy", disk]));
  return disk;
}

const freeBytesOf = (disk: string): number => statfsSync(disk).bavail * statfsSync(disk).bsize;

it.skipIf(lacks("root, to mount a small disk", canMount)).each([
  { shards: [1], dataMib: 128 },
  { shards: [1, 4, 16], dataMib: 64 },
])(
  "a disk of the documented size suffices for nodes with $shards shards",
  async ({ shards, dataMib }) => {
    const freeBytesMin = 64 * MIB;
    const disk = mountDisk(shards.length * allowedBy(dataMib * MIB).diskBytesMin + freeBytesMin);
    const flags = shards.map((count) => ({ "data-dir": join(disk, `${count}`), shards: `${count}` }));
    const nodes = await Promise.all(flags.map(start));
    let leastBytes = Infinity;
    const timer = setInterval(() => {
      leastBytes = Math.min(leastBytes, freeBytesOf(disk));
    }, 20);
    onTestFinished(() => clearInterval(timer));
    // The first node takes the room that the others need later.
    await write(nodes[0], dataMib, 3);
    await Promise.all(nodes.map((node) => write(node, dataMib, 4)));
    expect(leastBytes).toBeGreaterThan(freeBytesMin);
    await nodes[0].server.kill();
    const restarted = await start(flags[0]);
    await expect.poll(() => ask(restarted, "DBSIZE"), SOON).toContain(`:${keysOf(dataMib)}\r\n`);
  },
  240_000,
);

it.skipIf(lacks("root, to mount a small disk", canMount))(
  "a node whose disk is filled by another program frees space and resumes by itself",
  async () => {
    const disk = mountDisk(512 * MIB);
    const flags = { "data-dir": join(disk, "data"), shards: "1", "min-free-disk": "32mib" };
    const node = await start(flags);
    await write(node, 16, 4);
    const freeBytes = (): number => freeBytesOf(disk);
    writeFileSync(join(disk, "ballast"), Buffer.alloc(freeBytes() - 24 * MIB));
    await expect.poll(freeBytes, SOON).toBeGreaterThan(40 * MIB);
    await expect.poll(() => ask(node, "SET", "after", "value"), SOON).toMatch(/^\+OK/);
    await node.server.kill();
    const restarted = await start(flags);
    await expect.poll(() => ask(restarted, "DBSIZE"), SOON).toContain(`:${keysOf(16) + 1}\r\n`);
  },
  120_000,
);
