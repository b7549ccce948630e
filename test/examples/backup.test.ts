/**
 * Backups on a schedule: the script runs against a node, and what starts it says the same as the script and the program.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { describe, expect, it } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { crema, testFolder } from "../integration/durability/backup-process.ts";
import { freePorts, TestCluster } from "../integration/harness.ts";
import { lacksPrograms } from "../support/requirements.ts";
import { newKey, SecretFile } from "../support/secret-file.ts";
import { readYaml } from "./read-yaml.ts";

const FOLDER = "examples/backup";
const OLD = ["20260101", "20260102", "20260103"].map((day) => `crema-${day}T030000Z.crema`);

/** Runs the script with `settings` where `crema` is the program of this repository. */
async function backUp(settings: Readonly<Record<string, string>>) {
  const bin = await testFolder();
  writeFileSync(join(bin, "crema"), `#!/bin/sh\nexec "${process.execPath}" "${ROOT}lib/crema.js" "$@"\n`);
  chmodSync(join(bin, "crema"), 0o755);
  const env = { ...process.env, PATH: `${bin}:${process.env.PATH}`, ...settings };
  const child = spawn(`${ROOT}${FOLDER}/crema-backup`, { env, stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(child, "close");
  const errors = await text(child.stderr);
  const [code] = await ended;
  return { code, errors };
}

async function folderWithOld(): Promise<string> {
  const folder = await testFolder();
  for (const name of [...OLD, "before-the-move.crema"]) writeFileSync(join(folder, name), "old");
  return folder;
}

describe("the script", () => {
  it("keeps the newest backups, and each way stores complete ones", async () => {
    const secret = new SecretFile(newKey());
    const node = new TestCluster().launch({ shards: "1", "secret-file": secret.path });
    await node.untilReady();
    const folder = await folderWithOld();
    const CREMA_HTTP = node.ready.http;
    const intoFolder = { CREMA_HTTP, BACKUP_FOLDER: folder, BACKUP_KEEP: "2" };
    const refused = await backUp(intoFolder);
    expect([refused.code, readdirSync(folder)]).toEqual([1, [...OLD, "before-the-move.crema"].sort()]);
    expect(refused.errors).toContain("requires the password of user default");

    const { output: password } = await crema(node, "password", "--secret-file", secret.path);
    const CREMA_PASSWORD_FILE = join(await testFolder(), "client.password");
    writeFileSync(CREMA_PASSWORD_FILE, password);
    expect(await backUp({ ...intoFolder, CREMA_PASSWORD_FILE })).toMatchObject({ code: 0 });
    const kept = ["before-the-move.crema", OLD[2], expect.stringMatching(/^crema-20\d{6}T\d{6}Z\.crema$/)];
    expect(readdirSync(folder).sort()).toEqual(kept);

    const store = await testFolder();
    const BACKUP_UPLOAD = `cat > "${store}/$BACKUP_NAME"`;
    const uploading = { CREMA_HTTP, CREMA_PASSWORD: password };
    expect(await backUp({ ...uploading, BACKUP_UPLOAD })).toMatchObject({ code: 0 });
    const [stored = ""] = readdirSync(store);
    expect(await crema(node, "backup", "verify", join(store, stored))).toMatchObject({ code: 0 });
    const failing = { ...uploading, BACKUP_UPLOAD: "cat > /dev/null; exit 3" };
    expect(await backUp(failing)).toMatchObject({ code: 3 });
  });

  it("removes and stores nothing when no node answers", async () => {
    const [port] = await freePorts(1);
    const CREMA_HTTP = `127.0.0.1:${port}`;
    const folder = await folderWithOld();
    const before = readdirSync(folder);
    const kept = await backUp({ CREMA_HTTP, BACKUP_FOLDER: folder, BACKUP_KEEP: "1" });
    expect([kept.code, readdirSync(folder)]).toEqual([1, before]);
    expect(kept.errors).toContain("cannot connect");

    const store = await testFolder();
    // What has been read when the input ends would be an object in a bucket.
    const BACKUP_UPLOAD = `cat > "${store}/part" && mv "${store}/part" "${store}/$BACKUP_NAME"`;
    expect(await backUp({ CREMA_HTTP, BACKUP_UPLOAD })).toMatchObject({ code: 1 });
    expect(readdirSync(store).filter((name) => name !== "part")).toEqual([]);
  });

  it.each([
    [{}, "set BACKUP_FOLDER or BACKUP_UPLOAD"],
    [{ BACKUP_FOLDER: "/nowhere", BACKUP_KEEP: "0" }, "BACKUP_KEEP is a number of files above 0, not '0'"],
  ])("refuses %o", async (settings, reason) => {
    expect(await backUp(settings)).toEqual({ code: 2, errors: `${reason}\n` });
  });
});

/** What the script reads from its environment. */
const settings = new Set(readSource(`${FOLDER}/crema-backup`).match(/\b(?:CREMA|BACKUP)_[A-Z_]+\b/g));

it("the timer starts a service that systemd understands, with settings of the script", async ({ skip }) => {
  const service = readSource(`${FOLDER}/crema-backup.service`);
  const named = [...service.matchAll(/^(?:Environment=|ExecStart=\S+ )(\w+)=/gm)].map(([, name]) => name);
  expect(named).toContain("CREMA_PASSWORD_FILE");
  expect(named.length).toBeGreaterThan(0);
  expect(named.filter((name) => !settings.has(name ?? ""))).toEqual([]);
  if (lacksPrograms("systemd-analyze")) skip();
  const units = join(await testFolder(), "units");
  mkdirSync(units);
  // The script need not be installed where this test runs.
  writeFileSync(
    join(units, "crema-backup.service"),
    service.replace(/^ExecStart=.*$/m, `ExecStart=${process.execPath}`),
  );
  writeFileSync(join(units, "crema-backup.timer"), readSource(`${FOLDER}/crema-backup.timer`));
  const { stderr } = spawnSync("systemd-analyze", ["verify", join(units, "crema-backup.timer")], {
    encoding: "utf8",
  });
  expect(stderr.split("\n").filter((line) => line.includes("crema-backup"))).toEqual([]);
});

it("the CronJob runs the script from its volume, and asks the Service of the nodes", () => {
  const [job] = readYaml(readSource(`${FOLDER}/cronjob.yaml`)) as unknown as readonly {
    readonly spec: {
      readonly jobTemplate: {
        readonly spec: {
          readonly template: {
            readonly spec: {
              readonly containers: readonly {
                readonly command: readonly string[];
                readonly env: readonly {
                  readonly name: string;
                  readonly value?: string;
                  readonly valueFrom?: {
                    readonly secretKeyRef: { readonly name: string; readonly key: string };
                  };
                }[];
                readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
              }[];
              readonly volumes: readonly { readonly name: string }[];
            };
          };
        };
      };
    };
  }[];
  const pod = job?.spec.jobTemplate.spec.template.spec;
  const [container] = pod?.containers ?? [];
  expect(container?.command).toEqual(["bash", `${container?.volumeMounts[0]?.mountPath}/crema-backup`]);
  expect(container?.volumeMounts.map(({ name }) => name)).toEqual(pod?.volumes.map(({ name }) => name));
  expect(container?.env.filter(({ name }) => !settings.has(name))).toEqual([]);
  const password = container?.env.find(({ name }) => name === "CREMA_PASSWORD")?.valueFrom?.secretKeyRef;
  expect(readSource(`${FOLDER}/cronjob.yaml`)).toContain(
    `kubectl create secret generic ${password?.name} --from-file=${password?.key}\n`,
  );
  const manifests = readYaml(readSource("examples/kubernetes/statefulset.yaml")) as unknown as readonly {
    readonly kind: string;
    readonly metadata: { readonly name: string };
    readonly spec: { readonly ports: readonly { readonly port: number }[] };
  }[];
  const services = manifests
    .filter(({ kind }) => kind === "Service")
    .flatMap(({ metadata, spec }) => spec.ports.map(({ port }) => `${metadata.name}:${port}`));
  expect(services).toContain(container?.env.find(({ name }) => name === "CREMA_HTTP")?.value);
});
