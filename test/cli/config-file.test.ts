/**
 * A configuration file as editors and people save it, and the one that `--print-config` writes.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { configText } from "../../cli/daemon/config-output.ts";
import { type DaemonSettings, resolveDaemonSettings } from "../../cli/daemon/settings.ts";

const directory = mkdtempSync(join(tmpdir(), "crema-config-"));
afterAll(() => rmSync(directory, { recursive: true }));

function settings(words: readonly string[], environment: Record<string, string> = {}): DaemonSettings {
  return resolveDaemonSettings({ argv: words, environment, onTerminal: false });
}

function fromFile(content: string | Uint8Array): DaemonSettings {
  const path = join(directory, "crema.json");
  writeFileSync(path, content);
  return settings(["--config", path]);
}

const TEXT = '{\n  "name": "Zoë",\n  "port": 7000,\n  "idle-ttl": "10m"\n}\n';

test.each<[string, string | Uint8Array]>([
  ["a byte order mark", `\uFEFF${TEXT}`],
  ["UTF-16, as Windows writes it", Buffer.from(`\uFEFF${TEXT}`, "utf16le")],
  ["UTF-16, the other way round", Buffer.from(`\uFEFF${TEXT}`, "utf16le").swap16()],
  ["lines that end as on Windows", TEXT.replaceAll("\n", "\r\n")],
  ["comments", TEXT.replace("{", "{ // the first machine\n /* and\n more */")],
  ["a comma behind the last field", TEXT.replace('"10m"', '"10m",')],
])("a file with %s is read as it is meant", (_, content) => {
  expect(fromFile(content).node).toEqual(fromFile(TEXT).node);
  expect(fromFile(content).node).toMatchObject({ name: "Zoë", port: 7000, idleTtlMs: 600_000 });
});

test("a file that is no text says so", () => {
  expect(() => fromFile(Buffer.from('{ "name": "Zoë" }', "latin1"))).toThrow("save it as UTF-8");
});

test.each([
  [],
  ["--seed", "a:1,b:2", "--host", "0.0.0.0", "--insecure", "--no-http", "--idle-ttl", "1500ms"],
  [
    "--data-dir",
    "/var/lib/crema",
    "--fsync",
    "interval:50",
    "--max-memory",
    "2000001b",
    "--exit-with-parent",
  ],
])("what --print-config writes means the same when it is read (%#)", (...words) => {
  const given = settings(words, { CREMA_NAME: "from outside" });
  const again = fromFile(configText(given));
  expect(configText(again)).toBe(configText(given));
  expect(again.node).toMatchObject(given.node);
  expect(again.exitWithParent).toBe(given.exitWithParent);
});

test("what --print-config writes sets no limit of memory where there was none, and none at all where that was wanted", () => {
  const maxMemoryOf = (...words: string[]) => fromFile(configText(settings(words))).node.maxMemoryBytes;
  expect([maxMemoryOf(), maxMemoryOf("--max-memory", "0"), maxMemoryOf("--max-memory", "1gb")]).toEqual([
    undefined,
    0,
    2 ** 30,
  ]);
});

test("--print-config writes no secret", () => {
  const text = configText(settings([], { CREMA_PASSWORD: "Qx7Private", CREMA_SECRET: "Qx7Private" }));
  expect(text).toContain('"port"');
  expect(text).not.toMatch(/Qx7Private|"password"|"secret"/);
});
