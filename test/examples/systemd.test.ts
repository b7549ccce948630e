/**
 * The unit for systemd: what systemd says of it, and what it promises about the process it runs.
 */
import { execFile, spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, it, onTestFinished } from "vitest";
import { DRAIN_OVERTIME_MS_MAX } from "../../src/foundation/base/limits.ts";
import { ROOT, readSource } from "../architecture/imports.ts";
import { cremaWith } from "../integration/durability/backup-process.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { newKey, SecretFile } from "../support/secret-file.ts";
import { flagsInUnit, readEnvironmentFile, settingsOf } from "./example-settings.ts";

const UNIT = "examples/systemd/crema-node.service";
const unit = readSource(UNIT);
const durable = readSource("examples/systemd/durable.conf");
const environment = readEnvironmentFile(readSource("examples/systemd/crema-node.env"));
const CREDENTIALS = "/run/credentials/crema-node.service";

/** The program need not be installed where this test runs. */
const installed = (text: string): string =>
  text.replace(/^ExecStart=\/.*$/m, `ExecStart=${process.execPath}`);
const valueIn = (text: string, name: string): string =>
  new RegExp(`^${name}=(.*)$`, "m").exec(text)?.[1] ?? `${name} is not set`;

describe("the unit for systemd", () => {
  it("gives glibc the thresholds that the manual names, and so does the image", () => {
    const settings = readSource("docs/guides/deploying.md").match(/MALLOC_\w+=\d+/g);
    expect(settings).toHaveLength(2);
    for (const setting of settings) {
      expect(unit).toContain(`\nEnvironment=${setting}\n`);
      expect(readSource("examples/container/Dockerfile")).toContain(`\nENV ${setting}\n`);
    }
  });

  it.for(["alone", "with durable.conf"])(
    "%s is understood by systemd in every line",
    async (what, { skip }) => {
      if (lacksPrograms("systemd-analyze")) skip();
      const folder = mkdtempSync(join(tmpdir(), "crema-unit-"));
      onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
      const path = join(folder, "crema-node.service");
      writeFileSync(path, installed(unit));
      if (what.includes("durable")) {
        mkdirSync(`${path}.d`);
        writeFileSync(join(`${path}.d`, "durable.conf"), installed(durable));
      }
      const { stderr } = await promisify(execFile)("systemd-analyze", ["verify", path]);
      expect(stderr.split("\n").filter((line) => line.includes("crema-node"))).toEqual([]);
    },
  );

  it("limits neither the wait for readiness nor, with a disk, the wait for a majority", () => {
    expect(["Type", "NotifyAccess", "TimeoutStartSec"].map((name) => valueIn(unit, name))).toEqual([
      "notify",
      "all",
      "infinity",
    ]);
    expect(valueIn(durable, "Environment=CREMA_KEEP_MAJORITY")).toBe("true");
    expect(valueIn(durable, "TimeoutStopSec")).toBe("infinity");
  });

  it("does not hold up the boot, and is still stopped before a shutdown", () => {
    expect(["DefaultDependencies", "Conflicts", "Before"].map((name) => valueIn(unit, name))).toEqual([
      "no",
      "shutdown.target",
      "shutdown.target",
    ]);
  });

  it.for(["1", "2"])("is notified by a ready node with %s workers", async (workers) => {
    const folder = mkdtempSync(join(tmpdir(), "crema-notify-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const sent = join(folder, "sent");
    writeFileSync(join(folder, "systemd-notify"), '#!/bin/sh\necho "$@" >>"$NOTIFY_SOCKET"\n', {
      mode: 0o755,
    });
    const flags = `--port 0 --no-resp --no-http --shards 1 --workers ${workers}`.split(" ");
    const env = { PATH: folder, NOTIFY_SOCKET: sent };
    const node = spawn(process.execPath, [`${ROOT}lib/crema-node.js`, ...flags], { env, stdio: "ignore" });
    onTestFinished(() => void node.kill("SIGKILL"));
    await waitUntil("systemd is notified", 30_000, () => readFileSync(sent, "utf8") === "--ready\n" || null);
  });

  it("gives the drain more time than it takes", () => {
    const { node } = settingsOf(environment, flagsInUnit(unit, CREDENTIALS));
    expect(Number(valueIn(unit, "TimeoutStopSec")) * 1_000).toBeGreaterThan(
      node.drainTimeoutMs + DRAIN_OVERTIME_MS_MAX + 5_000,
    );
    expect(valueIn(unit, "KillSignal")).toBe("SIGTERM");
  });

  it("starts a node again that failed, and not one that was told to leave or has a setting that is none", () => {
    expect(valueIn(unit, "Restart")).toBe("on-failure");
    const run = spawnSync(process.execPath, [`${ROOT}lib/crema-node.js`, "--sed", "a:1"]);
    expect(valueIn(unit, "RestartPreventExitStatus")).toBe(String(run.status));
  });

  it("has settings that crema-node takes, among them a preset", () => {
    const { node, warnings } = settingsOf(environment, flagsInUnit(unit, CREDENTIALS));
    expect(warnings).toEqual([]);
    expect(node).toMatchObject({ host: "0.0.0.0", insecure: false, advertise: "a.example" });
    expect(node.preset).toBe("cache");
  });

  it("hands the node the secret, which lets in who has the password that comes with it", async () => {
    const [, name = "", source = ""] = /^LoadCredential=([^:]+):(.+)$/m.exec(unit) ?? [];
    expect(unit).toContain(`crema secret > ${source} `);
    expect(flagsInUnit(durable, CREDENTIALS)).toEqual(["--secret-file", source]);
    const secret = new SecretFile(newKey());
    const credentials = dirname(secret.path);
    expect(flagsInUnit(unit, credentials)).toEqual(["--secret-file", join(credentials, name)]);
    const node = new NodeProcess("node", { shards: "1" }, flagsInUnit(unit, credentials));
    onTestFinished(() => node.kill());
    await node.untilReady();
    expect(await cremaWith({}, node, "status")).toMatchObject({ code: 1 });
    expect(await cremaWith({ CREMA_SECRET_FILE: secret.path }, node, "status")).toMatchObject({ code: 0 });
  });

  it("keeps the data of a durable node where systemd makes its folder", () => {
    const [, data] = /^Environment=CREMA_DATA_DIR=(.*)$/m.exec(durable) ?? [];
    expect(data).toBe(`/var/lib/${valueIn(unit, "StateDirectory")}`);
    expect(settingsOf({ CREMA_DATA_DIR: data ?? "", CREMA_DEAD_GRACE: "10m" }).node.deadGraceMs).toBe(
      600_000,
    );
  });
});
