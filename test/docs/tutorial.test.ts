/**
 * Runs the tutorial from top to bottom with real processes, on free ports instead of the documented ones.
 * A comment after a command is its expected output.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, it } from "vitest";
import { ROOT, readSource } from "../architecture/imports.ts";
import { NodeProcess } from "../integration/node-process.ts";
import { packageProgram } from "../integration/package-program.ts";
import { waitUntil } from "../integration/wait-until.ts";
import { freePorts } from "../support/free-ports.ts";
import { RespClient } from "../support/resp-client.ts";
import { snippetsIn, TUTORIAL } from "./markdown.ts";

const DEFAULT_PORTS = { CREMA_PORT: 7946, CREMA_RESP_PORT: 6380, CREMA_HTTP_PORT: 7980 };
const DOCUMENTED_PORTS = Object.values(DEFAULT_PORTS).flatMap((port) => [0, 1, 2, 3].map((n) => port + n));

/** Oldest first. */
const running: NodeProcess[] = [];
let ports: readonly number[];
let folder: string;

beforeAll(async () => {
  ports = await freePorts(DOCUMENTED_PORTS.length);
  // Inside the package, so that the program can import it by name.
  folder = mkdtempSync(join(ROOT, "dist/tutorial-"));
});

afterAll(async () => {
  await Promise.all(running.map((node) => node.kill()));
  rmSync(folder, { recursive: true, force: true });
});

it("every step of the tutorial has the result that it describes", async () => {
  const sections = readSource(TUTORIAL).split(/^## /m);
  let started = 0;
  for (const section of sections) {
    if (section.includes("Press Ctrl-C in the first terminal")) await interruptOldest();
    for (const { language, text } of snippetsIn(TUTORIAL, section)) {
      if (language === "js") {
        const [, name] = /Save this as `([\w.]+)`/.exec(section) ?? [];
        writeFileSync(join(folder, name), withFreePorts(text));
        continue;
      }
      for (const line of text.trim().split("\n")) {
        if (line.startsWith("npx crema-node ")) await startNode(`node ${++started}`, line);
        else if (line !== "npm ci") await check(line);
      }
    }
    if (section.includes("Press Ctrl-C in each node's terminal"))
      while (running.length > 0) await interruptOldest();
  }
  expect([started, running.length]).toEqual([4, 0]);
});

function withFreePorts(text: string): string {
  return text.replaceAll(/\b\d{4}\b/g, (port) => {
    const free = ports[DOCUMENTED_PORTS.indexOf(Number(port))];
    if (free === undefined) throw new Error(`port ${port} is not in DOCUMENTED_PORTS`);
    return String(free);
  });
}

async function startNode(label: string, line: string): Promise<void> {
  const environment = Object.entries(DEFAULT_PORTS).map(([name, port]) => withFreePorts(`${name}=${port}`));
  const withoutTestDefaults = { shards: "", port: "", "resp-port": "", "http-port": "" };
  const argv = withFreePorts(line).split(" ").slice(2);
  const node = new NodeProcess(label, withoutTestDefaults, argv, ["env", ...environment]);
  running.push(node);
  await node.untilReady();
}

async function interruptOldest(): Promise<void> {
  const [node] = running;
  node?.signal("SIGINT");
  expect(await node?.exited).toEqual({ code: 0, signal: null });
  running.shift();
}

async function check(line: string): Promise<void> {
  const [command = "", expected] = line.split(/ +# /);
  const words = withFreePorts(command).split(" ");
  if (!command.startsWith("npx crema members")) return expect(await outputOf(words), line).toBe(expected);
  // The last two columns are LEADS and HOLDS.
  const settled = / [01] +1$/gm;
  await waitUntil(`'${command}' lists ${running.length} settled nodes`, 30_000, async () => {
    const output = await outputOf(words);
    return (
      output.split("\n").length === running.length + 1 && output.match(settled)?.length === running.length
    );
  });
}

async function outputOf([program, ...argv]: readonly string[]): Promise<string> {
  if (program === "redis-cli") {
    const [, port, ...command] = argv;
    const client = await RespClient.open(Number(port));
    return String(await client.ask(...command).finally(() => client.close()));
  }
  const isCrema = program === "npx" && argv[0] === "crema";
  if (!isCrema && program !== "node") throw new Error(`this test cannot run ${program}`);
  const { stdout } = await promisify(execFile)(
    process.execPath,
    isCrema ? [packageProgram(ROOT, "crema"), ...argv.slice(1)] : argv,
    { cwd: folder, env: { CREMA_HTTP: withFreePorts("127.0.0.1:7980") } },
  );
  return stdout.trim();
}
