/** The archive of `npm run pack:executable`, unpacked in an empty folder. Its programs have no Node.js on their PATH. */
import { execFile, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { TestCluster } from "../integration/harness.ts";
import { freePorts } from "../support/free-ports.ts";
import { skipWithout, succeeds } from "../support/requirements.ts";
import { RespClient } from "../support/resp-client.ts";
import { DaemonProcess } from "../support/server-process.ts";
import { releasedBuild } from "../upgrade/releases.ts";

const run = promisify(execFile);
const { version } = JSON.parse(readSource("package.json"));
const ARCHIVE = `crema-${version}-${process.platform}-${process.arch}.tar.gz`;
const folder = mkdtempSync(join(tmpdir(), "crema-archive-"));
const bin = join(folder, "bin");
const env = { PATH: bin, HOME: folder };
const newFolder = () => mkdtempSync(join(folder, "data-"));
const crema = async (argv, variables = {}) =>
  (await run("crema", argv, { env: { ...env, ...variables }, cwd: folder })).stdout.trim();

function start(flags: readonly string[], { via = [], variables = {} } = {}) {
  const ports = ["port", "resp-port", "http-port"].filter((name) => !flags.includes(`--${name}`));
  const command = [...via, join(bin, "crema-node"), ...ports.flatMap((name) => [`--${name}`, "0"]), ...flags];
  const node = new DaemonProcess("node", command, { env: { ...env, ...variables } });
  onTestFinished(() => node.kill());
  return node;
}

beforeAll(async () => {
  await run(process.execPath, ["packaging/pack-executable.ts", folder], { cwd: ROOT });
  await run("tar", ["-xzf", ARCHIVE], { cwd: folder });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("the archive has its checksum, one program with two names, the unit and the licences", async () => {
  await run("sha256sum", ["--check", `${ARCHIVE}.sha256`], { cwd: folder });
  expect(readlinkSync(join(bin, "crema"))).toBe("crema-node");
  expect(await crema(["--version"])).toBe(version);
  expect(await crema(["get", "--help"])).toContain("crema get <key>");
  const shared = (name) => readFileSync(join(folder, "share/crema", name), "utf8");
  expect(shared("crema-node.service")).toBe(readSource("examples/systemd/crema-node.service"));
  for (const name of ["Node.js v", "LevelDB", "@aws-sdk/client-s3", "pino"])
    expect(shared("LICENSES.txt")).toContain(`\n${name}`);
  const { stdout } = await run(process.execPath, ["dist/packaging/sbom.js", "executable"], { cwd: ROOT });
  const names = JSON.parse(stdout).components.map(({ name }) => name);
  expect(names).toEqual(
    expect.arrayContaining(
      ["node", "LevelDB", "yargs", "client-ec2"].map((name) => expect.stringContaining(name)),
    ),
  );
});

test("the tour passes on it", async () => {
  const argv = ["node_modules/vitest/vitest.mjs", "run", "--project", "tour"];
  const { stdout } = await run(process.execPath, argv, {
    cwd: ROOT,
    env: { ...process.env, CREMA_EXECUTABLE: bin, NO_COLOR: "1" },
  });
  expect(stdout).toMatch(/Tests +1 passed/);
});

test("two starts share nothing that is random, or comes from the clock or the environment", async () => {
  const [first, second] = await Promise.all(
    ["a", "b"].map(async (name) => {
      const startedMs = Date.now();
      const node = start([], { variables: { CREMA_ZONE: `zone-${name}` } });
      const { nodeId, clusterId, http } = await node.untilReady();
      const redis = await RespClient.open(node.respPort);
      onTestFinished(() => redis.close());
      expect(Date.parse(JSON.parse(node.lines[0]).time)).toBeGreaterThanOrEqual(startedMs);
      expect(await (await fetch(`http://${http}/status`)).text()).toContain(`zone-${name}`);
      const [runId] = /run_id:\w+/.exec(await redis.ask("INFO", "server"));
      return [nodeId, clusterId, runId, await redis.ask("ACL", "GENPASS"), await crema(["secret"])];
    }),
  );
  expect(first.filter((value) => second.includes(value))).toEqual([]);
});

test("workers with a disk and a secret serve scripts, metrics and the dashboard, and load no package from a file", async () => {
  const secretFile = join(folder, "cluster.key");
  writeFileSync(secretFile, await crema(["secret"]), { mode: 0o600 });
  const planted = join(bin, "node_modules/yaml");
  mkdirSync(planted, { recursive: true });
  writeFileSync(join(planted, "index.js"), "process.exit(77)");
  const config = join(folder, "node.yaml");
  writeFileSync(config, `workers: 2\ndata-dir: ${newFolder()}\nsecret-file: ${secretFile}\n`);
  const node = start(["--config", config]);
  const { http } = await node.untilReady();
  const password = await crema(["password", "--secret-file", secretFile]);
  const redis = await RespClient.open(node.respPort);
  onTestFinished(() => redis.close());
  await redis.ask("AUTH", password);
  await redis.ask("EVAL", "return redis.call('SET', KEYS[1], ARGV[1])", "1", "key", "größe ✓");
  const login = { CREMA_HTTP: http, CREMA_SECRET_FILE: secretFile };
  expect(await crema(["get", "key"], login)).toBe("größe ✓");
  await crema(["backup", "--out", "all.crema"], login);
  const headers = { authorization: `Basic ${btoa(`default:${password}`)}` };
  const page = async (path) => (await fetch(`http://${http}${path}`, { headers })).text();
  for (const name of readdirSync(join(ROOT, "lib/dashboard")))
    expect(await page(name === "index.html" ? "/" : `/dashboard/${name}`), name).toBe(
      readSource(`lib/dashboard/${name}`),
    );
  expect(await page("/metrics")).toContain("process_cpu_seconds_total");
  expect(await node.terminate()).toMatchObject({ code: 0 });
});

test("`crema` starts local nodes, and runs the simulator in threads", async () => {
  const local = spawn("crema", ["local", "--nodes", "1"], { env, stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(local, "exit");
  onTestFinished(async () => void (local.kill("SIGINT") && (await ended)));
  let output = "";
  local.stdout.on("data", (text) => {
    output += text;
  });
  await expect.poll(() => output).toContain("Ctrl-C stops");
  await crema(["sim", "run", "--seeds", "1", "--minutes", "0.01", "--shards", "1", "--nodes", "3"]);
});

test("a node with a disk needs no other writable folder, and none that is executable", async (context) => {
  if (!succeeds("unshare", "--mount", "true")) skipWithout(context, "mount namespaces");
  const data = newFolder();
  const mounts = `mount -t tmpfs -o noexec none ${data} && mount -o remount,bind,ro / && exec "$@"`;
  const shell = spawnSync("sh", ["-c", "command -v unshare"], { encoding: "utf8" }).stdout.trim();
  const via = [shell, "--mount", "sh", "-c", mounts, "sh"];
  const node = start(["--data-dir", data], { via, variables: { PATH: "/usr/bin:/bin", TMPDIR: data } });
  await crema(["set", "key", "value", "--http", (await node.untilReady()).http]);
  expect(readFileSync(`/proc/${node.pid}/maps`, "utf8")).toContain("/memfd:");
});

test("it upgrades a store that runs the package of 0.9.0, which then survives kill -9 of all nodes", async (context) => {
  const old = releasedBuild("0.9.0");
  if (old.folder === null) skipWithout(context, old.missing);
  const ports = await freePorts(3);
  const seed = ports.map((port) => `127.0.0.1:${port}`).join(",");
  const settings = ports.map((port) => ({
    preset: "store",
    seed,
    port: String(port),
    "data-dir": newFolder(),
  }));
  const restart = (at) =>
    start(Object.entries(settings[at]).flatMap(([name, value]) => [`--${name}`, value]));
  const cluster = new TestCluster({ gossip: "" });
  const nodes = settings.map((flags) => cluster.launch({ ...flags, shards: "" }, [], [], old.folder));
  await Promise.all(nodes.map((node) => node.untilReady()));
  await cluster.untilSettled();
  const ask = (at, ...argv) => crema([...argv, "--http", nodes[at].ready.http]);
  for (const at of [0, 1, 2]) {
    await ask(at, "set", `key-${at}`, "kept");
    await nodes[at].terminate();
    nodes[at] = restart(at);
    await nodes[at].untilReady();
  }
  await expect.poll(() => ask(0, "upgrade"), { interval: 500 }).toContain("10");
  await Promise.all(nodes.map((node) => node.kill()));
  for (const at of [0, 1, 2]) nodes[at] = restart(at);
  await Promise.all(nodes.map((node) => node.untilReady()));
  for (const at of [0, 1, 2]) expect(await ask(at, "get", `key-${at}`)).toBe("kept");
});
