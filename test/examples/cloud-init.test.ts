/**
 * The user data for an autoscaling group: read as cloud-init reads it, its scripts run with stand-ins for what they download.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { DRAIN_OVERTIME_MS_MAX } from "../../src/foundation/base/limits.ts";
import { ROOT, readSource } from "../architecture/imports.ts";
import { flagsInUnit, readEnvironmentFile, settingsOf } from "./example-settings.ts";
import { readYaml } from "./read-yaml.ts";

const text = readSource("examples/cloud-init/user-data.yaml");
const [data] = readYaml(text) as unknown as readonly {
  readonly write_files: readonly {
    readonly path: string;
    readonly permissions: string;
    readonly content: string;
  }[];
  readonly runcmd: readonly (readonly string[])[];
}[];
const files = new Map(data?.write_files.map((file) => [file.path, file]));
const unit = readSource("examples/systemd/crema-node.service");
const contentOf = (path: string): string => files.get(path)?.content ?? `${path} is not written`;

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "crema-cloud-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
});

/** Runs a script of the user data, with `tools` in front of what the machine has. */
function run(
  path: string,
  tools: Readonly<Record<string, string>>,
  argv: readonly string[] = [],
  variables: Readonly<Record<string, string>> = {},
) {
  const bin = join(folder, "bin");
  mkdirSync(bin);
  mkdirSync(join(folder, "usr/local"), { recursive: true });
  for (const [name, script] of Object.entries({ script: contentOf(path), ...tools })) {
    writeFileSync(join(bin, name), script);
    chmodSync(join(bin, name), 0o755);
  }
  const env = {
    ...process.env,
    PATH: `${bin}:${process.env.PATH}`,
    DESTDIR: folder,
    ...variables,
  };
  return spawnSync(join(bin, "script"), argv, { env, encoding: "utf8" });
}

const machine = (name: string): string => `#!/bin/sh\necho ${name}\n`;

describe("the user data", () => {
  const settings = readEnvironmentFile(contentOf("/etc/crema/crema-node.env"));

  it("begins as cloud-init wants it, and runs only what it writes, or systemctl", () => {
    expect(text.split("\n")[0]).toBe("#cloud-config");
    for (const [program = ""] of data?.runcmd ?? []) {
      expect(program === "systemctl" || files.get(program)?.permissions === "0755", program).toBe(true);
    }
    expect(data?.runcmd.at(-1)).toEqual(["systemctl", "enable", "--now", "crema-node.service"]);
  });

  it("gives the drain less time than the unit does", () => {
    const { node } = settingsOf(settings, flagsInUnit(unit, folder));
    const [, seconds] = /^TimeoutStopSec=(\d+)$/m.exec(unit) ?? [];
    expect(Number(seconds) * 1_000).toBeGreaterThanOrEqual(
      node.drainTimeoutMs + DRAIN_OVERTIME_MS_MAX + 10_000,
    );
  });

  it("has a place for the secret, which no node takes before somebody fills it in", () => {
    const [, path = ""] = /^LoadCredential=cluster\.key:(.+)$/m.exec(unit) ?? [];
    expect(files.get(path)?.permissions).toBe("0600");
    writeFileSync(join(folder, "cluster.key"), contentOf(path));
    const argv = [`${ROOT}lib/crema-node.js`, "--port", "0", "--no-resp", "--no-http"];
    const { status, stdout } = spawnSync(process.execPath, [...argv, ...flagsInUnit(unit, folder)], {
      encoding: "utf8",
    });
    expect([status, stdout]).toEqual([2, expect.stringContaining("generate one with 'crema secret'")]);
  });

  it("has settings that crema-node takes, and founds nothing before several machines have met", () => {
    const { node, warnings } = settingsOf(settings, flagsInUnit(unit, folder));
    expect(warnings).toEqual([]);
    expect(node).toMatchObject({ seeds: ["aws:tag=crema=production"], bootstrapExpect: 3, dataDir: null });
    expect(node.preset).toBe("cache");
  });
});

describe("the script that installs", () => {
  const script = "/usr/local/sbin/install-crema-node";

  /** Writes an archive with the unit and a stand-in for the executable, and returns the variables that name it. */
  function archive() {
    const file = join(folder, "crema.tar.gz");
    const packed = join(folder, "packed");
    cpSync(`${ROOT}examples/systemd`, join(packed, "share/crema"), { recursive: true });
    mkdirSync(join(packed, "bin"));
    writeFileSync(join(packed, "bin/crema-node"), "program");
    execFileSync("tar", ["-czf", file, "-C", packed, "bin", "share"]);
    return { CREMA_ARCHIVE: `file://${file}`, CREMA_ARCHIVE_SHA256: hash("sha256", readFileSync(file)) };
  }

  it("puts the unit in place, and the program where the unit starts it", () => {
    expect(run(script, {}, [], archive())).toMatchObject({ status: 0, stderr: "" });
    expect(readFileSync(join(folder, "etc/systemd/system/crema-node.service"), "utf8")).toBe(unit);
    expect(readFileSync(join(folder, /^ExecStart=(\S+)/m.exec(unit)[1]), "utf8")).toBe("program");
  });

  it.each(["", "crema-node"])("does not take %j for an address", (address) => {
    const { status, stderr } = run(script, {}, [], { CREMA_ARCHIVE: address });
    expect([status, stderr]).toEqual([1, expect.stringContaining("name the archive")]);
  });

  it("runs after the library that the executable needs is installed", () => {
    expect(data).toMatchObject({ packages: ["libatomic1"] });
  });

  it.each(["", "0".repeat(64)])("installs nothing if the checksum is %j", (checksum) => {
    expect(run(script, {}, [], { ...archive(), CREMA_ARCHIVE_SHA256: checksum }).status).not.toBe(0);
    expect(existsSync(join(folder, "usr/local/bin"))).toBe(false);
  });
});

describe("the script that describes the machine", () => {
  it.each([
    ["europe-1b", "europe-1b"],
    ["null", ""],
  ])("writes the first address and, of the zone %s, %j", (known, zone) => {
    const path = join(folder, "machine.env");
    const tools = { hostname: machine("10.0.0.7 172.17.0.1"), "cloud-init": machine(known) };
    expect(run("/usr/local/sbin/describe-machine", tools, [path]).status).toBe(0);
    const { node } = settingsOf(readEnvironmentFile(readFileSync(path, "utf8")));
    expect(node).toMatchObject({ advertise: "10.0.0.7", zone });
    expect(readEnvironmentFile(readFileSync(path, "utf8")).AWS_REGION ?? "").toBe(zone);
  });
});
