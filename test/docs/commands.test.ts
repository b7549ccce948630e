/**
 * The commands of the documents, typed line by line as they stand there. The README's three terminals are the fleet that answers; every
 * documented address stands for one of its nodes, and nothing is sent anywhere else.
 */
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ClusterHttp } from "../../cli/operator/cluster-http.ts";
import { readCommandLine } from "../../cli/operator/command-line.ts";
import { Credentials } from "../../cli/operator/credentials.ts";
import { httpAddresses } from "../../cli/operator/http-addresses.ts";
import { PLAIN } from "../../cli/terminal/colours.ts";
import { ROOT } from "../architecture/imports.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { freePorts } from "../support/free-ports.ts";
import { RespClient } from "../support/resp-client.ts";
import { readCurl } from "./curl.ts";
import { DOCUMENTS, inlineCodeIn, snippetsIn, TUTORIAL } from "./markdown.ts";
import { readShell, type ShellCommand } from "./shell.ts";

/** What is not run here, and why. `snippets.test.ts` checks that it is understood. */
const NOT_HERE: readonly (readonly [lines: RegExp, reason: string])[] = [
  [/^(npx )?crema-node .*(10\.0\.0|\.example)/, "needs several machines"],
  [
    /^npx crema-node .*--password-file/,
    "test/integration/security/users.test.ts and redis-tls.test.ts run it",
  ],
  [/^npx crema .*--server-ca/, "test/integration/security/https.test.ts runs it"],
  [/^npx crema-node --workers/, "the tests in test/integration/workers run it"],
  [/^npx crema-node --eventual-keys/, "test/integration/eventual.test.ts runs it"],
  [/^npx crema-node .*--print-config/, "test/cli/config-formats.test.ts prints and loads each format"],
  [
    /^npx crema reshard/,
    "needs five nodes, or a split in progress; test/integration/reshard.test.ts runs it",
  ],
  [/^npm run test:changed/, "it would run this test; test/architecture/changed.test.ts checks its selection"],
  [/^npx crema promote/, "test/integration/read-replica.test.ts runs it"],
  [
    /^npx crema(-node)? .*(--backup-to|--from|backup list|backup verify) s3:/,
    "needs an S3 server; test/integration/durability/automatic-backups.test.ts runs it",
  ],
  [/^npx crema import/, "needs a Redis or its file; the tests in test/streams/import run each mode"],
  [/^npx crema local/, "test/integration/local-command.test.ts runs it"],
  [/^npx crema sim/, "test/cli/sim-*.test.ts run it, with fewer seeds"],
  [/^npm run example/, "test/examples/examples.test.ts runs each"],
  [/^npm run (bench|check:long|drill|fuzz|sim:mutants)/, "takes minutes"],
  [/^npx vitest run /, "runs a part of this suite"],
  [/^npm ci($| && npm)/, "whoever runs this test has done it"],
  [/^(npm run pack:executable$|tar |sha256sum |crema secret)/, "test/packaging/executable.test.ts runs it"],
  [/^npm install .*\.tgz$/, "needs a registry; test/packaging/installed.test.ts unpacks and uses the file"],
  [/^node --(cpu|perf-basic)-prof/, "runs until it is stopped, and only adds flags of Node.js"],
  [
    /^redis-server |^redis-cli .*--(rdb|replica)/,
    "needs Redis' own programs; test/integration/redis-replicas.test.ts asks as they do",
  ],
  [/^(helm|kubectl) /, "needs Kubernetes; test/network/discovery/platforms.test.ts installs the chart"],
  [/^perf /, "needs perf, and the right to use it"],
];

const lines = DOCUMENTS.filter((file) => file !== TUTORIAL)
  .flatMap((file) => snippetsIn(file))
  .filter(({ language }) => language === "sh")
  .flatMap(({ place, text }) => readShell(text).map((line) => ({ place, text: line.text })));
const here = lines.filter(({ text }) => !NOT_HERE.some(([pattern]) => pattern.test(text)));
/** The nodes that answer. */
const terminals = here.filter(
  ({ place, text }) => place.startsWith("README.md") && text.startsWith("npx crema-node"),
);
const requests = here.filter((line) => !terminals.includes(line));
const isDeparture = ({ text }: { readonly text: string }): boolean => text.startsWith("npx crema leave");
/** Nodes leave last, so that the others find the whole fleet. */
const inOrder = [...requests.filter((line) => !isDeparture(line)), ...requests.filter(isDeparture)];

/** Of the first node; the others of the documents count on from them. */
const USUAL_PORTS = [7946, 6380, 7980];
/** What stands in the documents, and what it stands for here. */
const meanings = new Map<string, string>();
const nodes: NodeProcess[] = [];
let folder: string;
/** A cluster of its own, where backups are restored. */
let elsewhere: NodeProcess;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), "crema-docs-"));
  const documented = USUAL_PORTS.flatMap((port) => [port, port + 1, port + 2]);
  const free = await freePorts(documented.length);
  for (const [at, port] of documented.entries()) meanings.set(String(port), String(free[at]));
  const environment = ["PORT", "RESP_PORT", "HTTP_PORT"].map(
    (name, at) => `CREMA_${name}=${meanings.get(String(USUAL_PORTS[at]))}`,
  );
  elsewhere = new NodeProcess("elsewhere", { shards: "4", "data-dir": join(folder, "data") });
  for (const { text } of terminals) {
    const words = inThisFleet(text).split(" ").slice(2);
    const flags = { shards: "", port: "", "resp-port": "", "http-port": "" };
    const node = new NodeProcess(`node ${nodes.length + 1}`, flags, words, ["env", ...environment]);
    nodes.push(node);
    await node.untilReady();
  }
  const [first, second, third] = nodes.map((node) => node.ready);
  meanings.set("10.0.0.5:7980", first?.http ?? "");
  meanings.set("10.0.0.6:7980", second?.http ?? "");
  meanings.set("10.0.0.7:7980", (await elsewhere.untilReady()).http);
  meanings.set("10.0.0.9:7946", first?.cluster ?? "");
  meanings.set("5f3a", third?.nodeId ?? "");
  writeStandIns();
});

afterAll(async () => {
  await Promise.all([elsewhere, ...nodes].map((node) => node.kill()));
  rmSync(folder, { recursive: true, force: true });
});

it("the three terminals of the README are one cluster", () => {
  expect(nodes).toHaveLength(3);
  expect(new Set(nodes.map((node) => node.ready.clusterId)).size).toBe(1);
});

it.each(inOrder)("$place: $text", async ({ place, text }) => {
  const cwd = join(folder, place.replaceAll("/", "-"));
  if (!existsSync(cwd)) {
    mkdirSync(cwd);
    symlinkSync(`${ROOT}dist`, join(cwd, "dist"));
    writeFileSync(join(cwd, "crema.password"), "9d1f0c27\n");
  }
  const typed = inThisFleet(text).replaceAll(/[\w-]+\.(crema|tgz|password|position|key)\b/g, (file) =>
    join(cwd, file),
  );
  if (text.includes(" restore ")) await askRedis(["-p", String(elsewhere.respPort), "flushall"]);
  const [line] = readShell(typed);
  const [command] = line?.commands ?? [];
  const [program = "", ...argv] = command?.words ?? [];
  // Flags of Node.js do their work also for a program that only says its version.
  if (program === "node") await runInShell(`${typed} --version`, cwd);
  else if (line?.commands.length !== 1 || line.isPiped) await runInShell(typed, cwd);
  else if (program === "npx" && argv[0] === "crema") await runCrema(argv.slice(1), command?.environment);
  else if (program === "redis-cli") await askRedis(argv);
  else if (program === "curl") await askHttp(argv);
  else throw new Error("say in this file how to run it, or in NOT_HERE why not");
});

it("everything that is left out is there, and has a reason that still holds", () => {
  const unused = NOT_HERE.filter(([pattern]) => !lines.some(({ text }) => pattern.test(text)));
  expect(unused).toEqual([]);
});

it("every figure that the documents name is one that a node tells", async () => {
  // test/examples/monitoring.test.ts checks those of a read replica.
  const told = await elsewhere.httpText("/metrics");
  for (const file of DOCUMENTS) {
    const named = inlineCodeIn(file).flatMap((code) => code.match(/\bcrema_(?!read_replica_)\w+/g) ?? []);
    expect([file, named.filter((name) => !told.includes(`# TYPE ${name} `))]).toEqual([file, []]);
  }
});

it.each([
  "npx crema status --http 10.1.2.3",
  "npx crema join a:7946",
  "npx crema join [2001:db8::5]:7946",
  "curl -f https://crema.example/status",
])("does not run what would reach another machine: %s", (line) => {
  expect(() => inThisFleet(line)).toThrow("say in this file which node");
});

/** An address, a name with a port, or a web server, other than this machine. */
const STRANGER =
  /(?<![\w.-])(?!127\.0\.0\.1(?!\w))(?:\d+(?:\.\d+){3}|[\w.-]*[a-z][\w.-]*(?=:\d{4,5}(?!\w))|\[[\da-f:]+\]|(?<=https?:\/\/)[^/\s]+)/;

/** What `text` means here. Throws for an address that stands for no node of this test. */
function inThisFleet(text: string): string {
  // The longest first: an address before its port.
  const documented = [...meanings.keys()].sort((a, b) => b.length - a.length);
  const known = new RegExp(`(?<![\\w.])(${documented.join("|").replaceAll(".", "\\.")})(?!\\w)`, "g");
  const typed = text.replaceAll(known, (name) => meanings.get(name) ?? name);
  const [stranger] = STRANGER.exec(typed) ?? [];
  if (stranger !== undefined) throw new Error(`say in this file which node ${stranger} stands for`);
  return typed;
}

/** Whoever reads the output has seen enough of a command that has no end. */
class SeenEnough extends Error {}

async function runCrema(
  argv: readonly string[],
  environment: ShellCommand["environment"] = {},
): Promise<void> {
  const { command, given } = await readCommandLine(argv);
  const isEndless = given.flags.watch !== undefined || command.name === "events";
  let output = "";
  const stdout = {
    write(text: string | Uint8Array, onWritten?: () => void): void {
      output += Buffer.from(text).toString();
      if (isEndless) throw new SeenEnough();
      onWritten?.();
    },
  };
  const credentials = new Credentials(given.flags.user, environment);
  const cluster = new ClusterHttp(httpAddresses(given.flags.http, nodes[0]?.ready.http), credentials);
  const context = { cluster, colours: PLAIN, stdout: stdout as never, stdin: process.stdin };
  const ended = command.run(given, context).catch((error: unknown) => {
    if (error instanceof SeenEnough) return 0;
    throw error;
  });
  if (command.name === "events") await changeUntil(ended, cluster);
  expect(await ended, output).toBe(0);
  expect(output).not.toBe("");
}

/** In a fleet at rest there is nothing to tell. */
async function changeUntil(ended: Promise<unknown>, cluster: ClusterHttp): Promise<void> {
  let hasEnded = false;
  const noted = ended.finally(() => {
    hasEnded = true;
  });
  for (let pause = true; !hasEnded; pause = !pause) await cluster.pauseRebalancing(pause);
  await Promise.all([noted, cluster.pauseRebalancing(false)]);
}

async function askRedis([, port, ...command]: readonly string[]): Promise<void> {
  const client = await RespClient.open(Number(port));
  try {
    expect(await client.ask(...command)).not.toBeNull();
  } finally {
    client.close();
  }
}

async function askHttp(argv: readonly string[]): Promise<void> {
  const { method, url, headers, body } = readCurl(argv);
  const response = await fetch(url, { method, headers, body });
  expect([response.status, await response.text()]).toEqual([
    expect.toBeOneOf([200, 201, 204]),
    expect.anything(),
  ]);
}

async function runInShell(line: string, cwd: string): Promise<void> {
  const env = {
    ...process.env,
    CREMA_HTTP: nodes[0]?.ready.http,
    // Should a shell find the real program all the same: it is not to ask the network who it is.
    AWS_EC2_METADATA_DISABLED: "true",
  };
  // Set by the line itself: what a machine has its shells read first may put programs of its own in front.
  const standIns = `export PATH="${folder}/bin:$PATH"; hash -r; [ "$(command -v aws)" = "${folder}/bin/aws" ] || exit 97`;
  const argv = ["-c", `${standIns}; set -o pipefail; ${line}`];
  await promisify(execFile)("bash", argv, { cwd, env });
}

/** Programs that a shell finds here: those of the package, and a store that takes and gives what it is sent. */
function writeStandIns(): void {
  const programs = {
    npx: `program="$1"; shift; exec node "${ROOT}lib/$program.js" "$@"`,
    aws: `case "$3" in -) exec cat > "${folder}/stored" ;; *) exec cat "${folder}/stored" ;; esac`,
  };
  mkdirSync(join(folder, "bin"));
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(folder, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
}
