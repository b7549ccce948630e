/** A malformed value of any option is a usage error, which `crema-node` ends with exit code 2, with or without `--print-config`. */
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { environmentName } from "../../cli/daemon/flags.ts";
import { resolveDaemonSettings } from "../../cli/daemon/settings.ts";
import { UsageError } from "../../cli/usage-error.ts";
import { NODE_OPTIONS } from "../../src/foundation/config/option-table.ts";
import { ROOT } from "../architecture/imports.ts";

const RESTORES = { CREMA_RESTORE_FROM: "/backups" };
/** Options whose text has a syntax: a valid value, the variables that it needs, and malformed values. */
const SYNTAXES = {
  "backup-to": ["s3://bucket/shop", {}, "s3:/bucket", "gs://bucket", "s3://"],
  "restore-from": ["/backups", {}, "https://bucket.test"],
  "restore-at": [
    "2025-01-31 09:15:00+01:00",
    RESTORES,
    "yesterday",
    "2025-01-31T09:15:00",
    "2025-02-30T00:00:00Z",
    "2999-01-01T00:00:00Z",
  ],
  "backup-endpoint": ["http://s3.test", RESTORES, "s3.test:9000"],
  "changes-to": ["tcp://sink.test:1", {}, "sink.test"],
  "sentinel-name": ["main", { CREMA_SENTINEL_PORT: "26379" }, "two words"],
  "keyspace-events": ["KEA", {}, "K!"],
  name: ["Zoë", {}, "a\tb"],
  zone: ["rack 1", {}, "a\nb"],
  advertise: ["10.0.0.1", {}, "a b", "0.0.0.0", "[fe80::1]"],
};

function resolve(flag: string, value: string, others: object, argv: readonly string[]) {
  const environment = { ...others, [environmentName(flag)]: value };
  return resolveDaemonSettings({ argv, environment, onTerminal: false });
}

it.for([[[]], [["--print-config"]]])(
  "with the arguments %j, every option refuses a malformed value",
  ([argv]) => {
    for (const { flag, type } of Object.values(NODE_OPTIONS)) {
      if (flag === null) continue;
      const wrong =
        type.kind === "text" ? "x".repeat(type.charactersMax + 1) : type.kind === "prefixes" ? "," : "? ?";
      const attempt = () => resolve(flag, wrong, {}, argv);
      expect(attempt, flag).toThrow(UsageError);
      expect(attempt, flag).toThrow(environmentName(flag));
    }
    for (const [flag, [valid, others, ...malformed]] of Object.entries(SYNTAXES)) {
      resolve(flag, valid, others, argv);
      for (const value of malformed)
        expect(() => resolve(flag, value, others, argv), value).toThrow(UsageError);
    }
  },
);

it("options that belong together are named by their flags", () => {
  expect(() => resolve("server-cert", "a.pem", {}, [])).toThrow(
    "--server-cert and --server-key must be set together",
  );
});

it.for([
  ["is not a past time", "--restore-from /backups --restore-at yesterday", {}],
  ["not a valid key", "--print-config", { CREMA_SECRET: "short" }],
  ["use the cluster ports", "--print-config --port 6379 --workers 2", {}],
  ["the key file", "--port 0 --no-resp --no-http --backup-to /backups --backup-key-file /missing/key", {}],
] as const)("the program exits with 2 and says '%s'", ([message, line, env]) => {
  const program = [`${ROOT}lib/crema-node.js`, ...line.split(" ")];
  const { status, stdout, stderr } = spawnSync(process.execPath, program, { env, timeout: 30_000 });
  expect([status, `${stdout}${stderr}`]).toEqual([2, expect.stringContaining(message)]);
});
