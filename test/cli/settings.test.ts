/**
 * What a person can type to `crema-node`, and how it is refused.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { configText } from "../../cli/daemon/config-output.ts";
import { environmentName, FLAG_NAMES, FLAGS, shownName } from "../../cli/daemon/flags.ts";
import { helpText } from "../../cli/daemon/help-text.ts";
import { isLoopback, resolveDaemonSettings } from "../../cli/daemon/settings.ts";
import { UsageError } from "../../cli/usage-error.ts";
import { DEFAULT_NODE_OPTIONS } from "../../src/index.ts";
import { testFolder } from "../integration/durability/backup-process.ts";

const directory = mkdtempSync(join(tmpdir(), "crema-settings-"));
afterAll(() => rmSync(directory, { recursive: true }));

function settings(line: string, environment: Record<string, string> = {}, onTerminal = false) {
  return resolveDaemonSettings({
    argv: line.split(" ").filter((part) => part !== ""),
    environment,
    onTerminal,
  });
}

function configFile(content: unknown): string {
  const path = join(directory, "crema.json");
  writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
  return path;
}

function refusal(line: string, environment: Record<string, string> = {}): string {
  try {
    settings(line, environment);
  } catch (error) {
    if (error instanceof UsageError) return error.message;
    throw error;
  }
  throw new Error(`'${line}' was accepted`);
}

describe("crema-node settings", () => {
  it("are the documented defaults when nothing is said", () => {
    const { node, logLevel, logFormat } = settings("");
    const { respPort: _, httpPort: __, snapshotBytesPerSecondMax: _limit, ...others } = DEFAULT_NODE_OPTIONS;
    expect(node).toMatchObject({ respPort: 6380, httpPort: 7980, snapshotBytesPerSecondMax: 0 });
    for (const [name, value] of Object.entries(node)) {
      if (name in others) expect([name, value]).toEqual([name, others[name as keyof typeof others]]);
    }
    expect({ logLevel, logFormat }).toEqual({ logLevel: "info", logFormat: "json" });
    expect(settings("", {}, true).logFormat).toBe("pretty");
  });

  it("reach the node from every flag", () => {
    const { node, logLevel, logFormat, exitWithParent } = settings(
      "--seed a:1,b:2 --seed c:3 --host 0.0.0.0 --insecure --port 1 --advertise x.example:9 --resp-port 2 " +
        "--http-port 3 --shards auto --replication-factor 5 --bootstrap never --bootstrap-expect 2 --zone east --name n1 " +
        "--weight 2.5 --max-memory 1.5gb --max-entries 1000 --eviction lfu --idle-ttl 10m " +
        "--dead-grace 1500ms --drain-timeout 0 --snapshot-bandwidth 10mb --rebalance-moves 4 --gossip wan --log-level debug " +
        "--log-format pretty --exit-with-parent --data-dir /var/lib/crema --fsync interval:50 " +
        "--checkpoint-log-bytes 2mib --checkpoint-interval 90s --checkpoints-kept 3 --min-free-disk 1gib",
    );
    expect(node).toEqual({
      seeds: ["a:1", "b:2", "c:3"],
      host: "0.0.0.0",
      insecure: true,
      port: 1,
      advertise: "x.example:9",
      respPort: 2,
      httpPort: 3,
      shards: "auto",
      replicationFactor: 5,
      bootstrap: "never",
      bootstrapExpect: 2,
      zone: "east",
      name: "n1",
      weight: 2.5,
      maxMemoryBytes: 1.5 * 1024 ** 3,
      maxEntries: 1_000,
      evictionPolicy: "lfu",
      idleTtlMs: 600_000,
      deadGraceMs: 1_500,
      snapshotBytesPerSecondMax: 10 * 1024 ** 2,
      rebalanceMovesMax: 4,
      drainTimeoutMs: 0,
      gossip: "wan",
      dataDir: "/var/lib/crema",
      fsync: "interval:50",
      checkpointLogBytes: 2 * 1024 * 1024,
      checkpointIntervalMs: 90_000,
      checkpointsKept: 3,
      minFreeDiskBytes: 1024 * 1024 * 1024,
    });
    expect({ logLevel, logFormat, exitWithParent }).toEqual({
      logLevel: "debug",
      logFormat: "pretty",
      exitWithParent: true,
    });
  });

  it("come from the command line before the environment, and from there before the file", () => {
    const path = configFile({
      port: 10,
      "resp-port": 11,
      "http-port": "12",
      seed: ["a:1", "b:2"],
      insecure: true,
    });
    const { node } = settings(`--config ${path} --port 30`, { CREMA_PORT: "20", CREMA_RESP_PORT: "21" });
    expect(node).toMatchObject({
      port: 30,
      respPort: 21,
      httpPort: 12,
      seeds: ["a:1", "b:2"],
      insecure: true,
    });
    expect(settings("", { CREMA_CONFIG: path }).node.port).toBe(10);
  });

  it("can each be given in the environment", () => {
    for (const name of FLAG_NAMES) expect(environmentName(name)).toMatch(/^CREMA_[A-Z_]+$/);
    const { node } = settings("", { CREMA_SEED: "a:1,b:2", CREMA_NO_RESP: "true", CREMA_ZONE: "" });
    expect(node).toMatchObject({ seeds: ["a:1", "b:2"], respPort: null });
    expect(node).not.toHaveProperty("zone");
  });

  it("warn about a misspelt variable and leave foreign ones alone", () => {
    expect(settings("", { CREMA_SEEDS: "a:1", CREMA_HTTP: "x:1", PATH: "/bin" }).warnings).toEqual([
      "environment variable CREMA_SEEDS is not a setting; did you mean CREMA_SEED?",
    ]);
  });

  it("take no secret on the command line, where everybody on the machine can read it", () => {
    expect(refusal("--password x")).toBe(
      '--password would be visible to all users of this machine: set CREMA_PASSWORD, or "password" in the --config file',
    );
    expect(settings("", { CREMA_PASSWORD: "x" }).node.password).toBe("x");
    expect(settings(`--config ${configFile({ password: "y" })}`).node.password).toBe("y");
  });

  it("close a door by name", () => {
    expect(settings("--no-resp --no-http").node).toMatchObject({ respPort: null, httpPort: null });
    expect(refusal("--no-http --http-port 8000")).toBe("--no-http conflicts with --http-port 8000");
  });

  it.each([
    ["fsync", "never"],
    ["checkpoint-log-bytes", "1mib"],
    ["checkpoint-interval", "1m"],
    ["checkpoints-kept", "1"],
    ["min-free-disk", "0"],
  ] as const)("refuse --%s without --data-dir, wherever it was said", (flag, value) => {
    const refused = `--${flag} needs --data-dir: without it this node stores nothing on disk`;
    expect(refusal(`--${flag} ${value}`)).toBe(refused);
    expect(refusal("", { [environmentName(flag)]: value })).toBe(refused);
    expect(() => settings(`--${flag} ${value}`, { CREMA_DATA_DIR: "/var/lib/crema" })).not.toThrow();
  });

  it.each([
    ["--sed a:1", "unknown flag --sed; did you mean --seed?"],
    ["--resp_port 1", "unknown flag --resp_port; did you mean --resp-port?"],
    ["--data-directory /x", "unknown flag --data-directory"],
    ["--fsync sometimes", "--fsync: 'sometimes' is not always, never or interval:<ms>, like interval:100"],
    ["--fsync interval:0", "--fsync: 'interval:0' is not always, never or interval:<ms>, like interval:100"],
    [
      "--checkpoint-log-bytes 1kib",
      "--checkpoint-log-bytes: '1kib' is not a size 64kib .. 1tib, like 512kb, 64mb or 1gb",
    ],
    ["-p 1", "unknown flag -p"],
    ["--seed a:99999", "--seed: 'a:99999' is not host:port"],
    ["--seed a:1,b:", "--seed: 'b:' is not host:port"],
    ["--seed 7946", "--seed: '7946' is not host:port"],
    ["--seed http://a:1", "--seed: 'http://a:1' is not host:port"],
    ["--advertise a:b:c", "--advertise: 'a:b:c' is not host:port"],
    ["--host a/b", "--host: 'a/b' is not a host name or address"],
    ["--port", "--port needs a value: port"],
    ["--port --seed a:1", "--port needs a value: port"],
    ["--port 70000", "--port: '70000' is not an integer 0 .. 65535"],
    ["--port 1 --port 2", "--port was given 2 times; it takes one value"],
    ["--shards 0", "--shards: '0' is not an integer 1 .. 4096, or auto"],
    ["--shards 1.5", "--shards: '1.5' is not an integer 1 .. 4096, or auto"],
    ["--replication-factor 8", "--replication-factor: '8' is not an integer 1 .. 7"],
    ["--weight 0.05", "--weight: '0.05' is neither 0 nor a number 0.1 .. 100"],
    ["--drain-timeout soon", "--drain-timeout: 'soon' is not a duration 0 .. 1h, like 250ms, 25s or 10m"],
    [
      "--max-memory 512",
      "--max-memory: '512' is neither 0 nor a size 1mib .. 1024tib, like 512kb, 64mb or 1gb",
    ],
    [
      "--max-memory lots",
      "--max-memory: 'lots' is neither 0 nor a size 1mib .. 1024tib, like 512kb, 64mb or 1gb",
    ],
    ["--idle-ttl 200ms", "--idle-ttl: '200ms' is neither 0 nor a duration 1s .. 30d, like 250ms, 25s or 10m"],
    ["--eviction fifo", /^--eviction: 'fifo' is not one of none, lru, lfu, volatile-lru, /],
    ["--bootstrap maybe", "--bootstrap: 'maybe' is not one of auto, never, force"],
    ["--log-format xml", "--log-format: 'xml' is not one of pretty, json"],
    ["serve", "unexpected argument 'serve'; options start with --"],
    ["--host 10.0.0.1", /^--host 10\.0\.0\.1 is not a loopback address.* --secret-file.* --insecure/],
  ])("refuse %s by name", (line, message) => {
    const said = refusal(line);
    if (typeof message === "string") expect(said).toBe(message);
    else expect(said).toMatch(message);
  });

  it("name the variable or the field when the value is bad", () => {
    expect(refusal("", { CREMA_PORT: "tcp://10.0.0.1:7946" })).toBe(
      "CREMA_PORT: 'tcp://10.0.0.1:7946' is not an integer 0 .. 65535",
    );
    const path = configFile({ "resp-port": "x" });
    expect(refusal(`--config ${path}`)).toBe(
      `${path}: line 1: "resp-port": 'x' is not an integer 0 .. 65535`,
    );
  });

  it.each([
    [{ respPort: 1 }, 'unknown field "respPort"; did you mean resp-port?'],
    [{ config: "x" }, 'unknown field "config"'],
    [{ port: { a: 1 } }, '"port" must be a string or a number'],
    [{ port: null }, '"port" must be a string or a number'],
    [{ insecure: "yes" }, '"insecure" must be true or false'],
    [[], "must contain one JSON object with settings as fields"],
    ["{ port: 1 }", "line 1, column 3: "],
    ['{ "port": 1, "port": 2 }', 'line 1, column 14: "port" is given twice'],
    ["{ \u201cport\u201d: 1 }", 'strings need straight double quotes ("), not \u201c'],
    ['{ "port":\u00a01 }', "the file has a non-breaking space at line 1, column 10"],
    ['{ "port": 1', "unexpected end of file"],
    [{ "print-config": true }, 'unknown field "print-config"'],
  ])("refuse the file %j", (content, message) => {
    const path = configFile(content);
    expect(refusal(`--config ${path}`)).toContain(message);
    expect(refusal(`--config ${path}`)).toContain(path);
  });

  it("refuse a file that is not there", () => {
    expect(refusal("--config /nowhere/crema.json")).toContain("/nowhere/crema.json");
  });

  it("know which addresses stay on this machine", () => {
    expect(["127.0.0.1", "127.1.2.3", "::1", "localhost"].map(isLoopback)).toEqual([true, true, true, true]);
    expect(["0.0.0.0", "::", "10.0.0.1", "127.example.com"].map(isLoopback)).toEqual([
      false,
      false,
      false,
      false,
    ]);
  });

  it("state a meaning for every flag", () => {
    for (const name of FLAG_NAMES) expect(FLAGS[name].meaning.length).toBeGreaterThan(10);
  });
});

describe("crema-node --print-config", () => {
  const print = (format, ...argv) =>
    configText(
      resolveDaemonSettings({
        argv: ["--preset", "cache", "--print-config", format, ...argv],
        environment: { CREMA_CLUSTER_ENABLED: "yes" },
        onTerminal: false,
      }),
    );

  it("names the origin of each value", () => {
    const lines = print("toml", "--shards", "4").split("\n");
    expect(lines).toEqual(
      expect.arrayContaining([
        "shards = 4  # command line",
        'cluster-enabled = "yes"  # CREMA_CLUSTER_ENABLED',
        'eviction = "lfu"  # preset cache',
        expect.stringMatching(/^max-memory = "\w+" {2}# preset cache$/),
        "port = 7946  # default",
      ]),
    );
  });

  it("prints JSON with origins that is still a configuration file", async () => {
    const path = join(await testFolder(), "printed.json");
    writeFileSync(path, print("json"));
    expect(JSON.parse(print("json")).origins).toMatchObject({
      "max-memory": "preset cache",
      port: "default",
    });
    const read = resolveDaemonSettings({ argv: ["--config", path], environment: {}, onTerminal: false });
    expect(read.node).toMatchObject({ preset: "cache", evictionPolicy: "lfu" });
    expect(read.origins.get("eviction")).toBe(`file ${path}`);
  });
});

describe("crema-node --help", () => {
  it("opens with the flags that most people need", () => {
    expect(helpText().split("\n").slice(0, 12).join("\n")).toMatch(
      /--preset.*--seed.*--host.*--secret-file/s,
    );
  });

  it("explains every flag in lines of at most 110 characters", () => {
    const lines = helpText().split("\n");
    for (const name of FLAG_NAMES) {
      const line = lines.findLast((each) => each.startsWith(`  ${shownName(name)} `)) ?? "";
      expect(line, name).toContain(FLAGS[name].meaning);
    }
    for (const line of lines) expect(line.length, line).toBeLessThanOrEqual(110);
  });
});
