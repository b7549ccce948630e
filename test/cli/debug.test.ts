/**
 * `crema debug` among nodes that answer what a test tells them to.
 */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Writable } from "node:stream";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { ClusterHttp } from "../../cli/operator/cluster-http.ts";
import { readCommandLine } from "../../cli/operator/command-line.ts";
import { fileName } from "../../cli/operator/debug-archive.ts";
import { PLAIN } from "../../cli/terminal/colours.ts";
import type { MemberStatus } from "../../src/index.ts";
import { exampleMember, exampleStatus, NODE_A, NODE_B } from "./example-status.ts";

type Answer = (response: ServerResponse) => void;
type Answers = Readonly<Record<string, Answer>>;

const json =
  (document: object, status = 200): Answer =>
  (response) =>
    void response.writeHead(status).end(JSON.stringify(document));

let folder: string;
let path: string;
let servers: Server[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "crema-debug-"));
  path = join(folder, "monday.tgz");
  servers = [];
});

afterEach(async () => {
  vi.useRealTimers();
  for (const server of servers) await closed(server);
  rmSync(folder, { recursive: true });
});

async function closed(server: Server): Promise<void> {
  if (!server.listening) return;
  server.closeAllConnections();
  server.close();
  await once(server, "close");
}

/** The port of a node that gives `answers` by path, and 404 to everything else. */
async function door(answers: Answers): Promise<number> {
  const server = createServer((request, response) => {
    const answer = answers[request.url ?? ""] ?? json({ message: "no such route" }, 404);
    answer(response);
  });
  servers.push(server);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("the test server is not listening");
  return address.port;
}

async function deadDoor(): Promise<number> {
  const port = await door({});
  const server = servers.at(-1);
  if (server !== undefined) await closed(server);
  return port;
}

const EVENTS = [
  { time: "2026-12-24T06:00:03.000Z", type: "disk-full", reason: "the disk has 3 MB left" },
  { time: "2026-12-24T06:00:04.000Z", type: "map-changed", version: 7 },
];
const FACTS = {
  nodeId: NODE_A,
  release: "0.2.0",
  largestKey: "user:ann:cart",
  log: [
    { time: "2026-12-24T06:00:02.000Z", level: "info", message: "before" },
    { time: "2026-12-24T06:00:05.000Z", level: "error", message: "after" },
  ],
  events: EVENTS,
  slowRequests: [{ time: "2026-12-24T06:00:01.000Z", command: "set", tookMs: 312.4, address: "10.0.0.9:1" }],
};
const METRICS: Answer = (response) => void response.end("crema_ready 1\n");

/** Runs the command with the first of the nodes that `others` follow; its members are all of them. */
async function run(
  others: readonly Partial<MemberStatus>[],
  ...argv: readonly string[]
): Promise<{ readonly code: number; readonly output: string }> {
  const status = exampleStatus({
    members: [exampleMember(0), ...others.map((other) => exampleMember(1, other))],
    suggestedRules: [{ pattern: "user:ann:", operations: 150 }],
  });
  const port = await door({ "/status": json(status), "/debug": json(FACTS), "/metrics": METRICS });
  const { command, given } = await readCommandLine(["debug", ...argv]);
  let output = "";
  const stdout = new Writable({
    write(chunk, _encoding, done) {
      output += String(chunk);
      done();
    },
  });
  const cluster = new ClusterHttp(`127.0.0.1:${port}`);
  const context = { cluster, colours: PLAIN, stdout: stdout as never, stdin: new PassThrough() as never };
  return { code: await command.run(given, context), output };
}

/** What is in the archive, by path below its folder. */
function unpacked(): Readonly<Record<string, string>> {
  execFileSync("tar", ["-xzf", path, "-C", folder]);
  const root = join(folder, "monday");
  const files = readdirSync(root, { recursive: true, encoding: "utf8" }).filter(
    (name) => name.endsWith(".txt") || name.endsWith(".json"),
  );
  return Object.fromEntries(files.map((name) => [name, readFileSync(join(root, name), "utf8")]));
}

describe("crema debug", () => {
  it("leaves out suggested placement rules, and fields that it does not know", async () => {
    await run([{ httpPort: 0, hottestKey: "user:ann:cart" }], "--out", path);
    expect(Object.entries(unpacked()).filter(([, text]) => text.includes("user:ann"))).toEqual([]);
  });

  it("writes what the nodes tell as files that people can read", async () => {
    const { code, output } = await run([], "--out", path);
    expect([code, output]).toEqual([
      0,
      expect.stringMatching(/^1 of 1 node responded: wrote \S+ k?B to .+monday\.tgz\n$/),
    ]);
    expect(readdirSync(folder)).toEqual(["monday.tgz"]);
    const files = unpacked();
    expect(Object.keys(files).sort()).toEqual([
      "README.txt",
      "node-1-aaaa/details.txt",
      "node-1-aaaa/log.txt",
      "node-1-aaaa/metrics.txt",
      "node-1-aaaa/process.json",
      "node-1-aaaa/slow-requests.txt",
      "node-1-aaaa/status.json",
      "status.json",
      "status.txt",
    ]);
    expect(files["node-1-aaaa/log.txt"]).toBe(
      [
        "2026-12-24T06:00:02.000Z info  before",
        "2026-12-24T06:00:03.000Z warn  the disk has 3 MB left: transferring leadership; this node writes nothing until space is freed",
        "2026-12-24T06:00:05.000Z error after\n",
      ].join("\n"),
    );
    expect(files["node-1-aaaa/details.txt"]).toBe(
      "2026-12-24T06:00:04.000Z debug cluster map is at version 7\n",
    );
    expect(files["node-1-aaaa/slow-requests.txt"]).toBe(
      "2026-12-24T06:00:01.000Z set from 10.0.0.9:1 took 312 ms\n",
    );
    expect(files["node-1-aaaa/process.json"]).toBe(`{\n  "nodeId": "${NODE_A}",\n  "release": "0.2.0"\n}\n`);
    expect(files["README.txt"]).toMatch(/^node-1-aaaa {2}complete$/m);
    expect(files["status.txt"]).toContain("1 of 1 members alive");
  });

  it("says why something is missing of a node that is dead, failing, closed, or another one", async () => {
    const statusOf = (nodeId: typeof NODE_B) => json(exampleStatus({ nodeId }));
    const dead = await deadDoor();
    const failing = await door({ "/status": statusOf(NODE_B), "/metrics": METRICS });
    const stranger = await door({ "/status": json({ secret: "stranger" }), "/metrics": METRICS });
    const successor = await door({ "/status": statusOf(NODE_A), "/metrics": METRICS });
    const others = [
      { name: "dead", httpPort: dead },
      { name: "failing", httpPort: failing },
      { name: "closed", httpPort: 0 },
      { name: "stranger", httpPort: stranger },
      { name: "successor", httpPort: successor },
    ];
    const { code, output } = await run(others, "--out", path, "--json");
    expect(code).toBe(0);
    const missing = {
      dead: `127.0.0.1:${dead} cannot be reached (ECONNREFUSED)`,
      failing: `127.0.0.1:${failing}/debug returned HTTP 404`,
      closed: "its HTTP port is disabled or unknown",
      stranger: `127.0.0.1:${stranger} is not a Crema node`,
      successor: `127.0.0.1:${successor} now belongs to node ${NODE_A}`,
    };
    const { nodes } = JSON.parse(output);
    expect(nodes).toEqual([
      expect.objectContaining({ name: "node-1", answered: true, missing: [] }),
      ...Object.entries(missing).map(([name, why]) =>
        expect.objectContaining({ name, answered: name === "failing", missing: [why] }),
      ),
    ]);
    const files = unpacked();
    for (const [name, why] of Object.entries(missing))
      expect(files[`${name}-bbbb/missing.txt`]).toBe(`${why}\n`);
    expect(
      Object.keys(files)
        .filter((file) => file.startsWith("failing-"))
        .sort(),
    ).toEqual(["failing-bbbb/metrics.txt", "failing-bbbb/missing.txt", "failing-bbbb/status.json"]);
    expect(Object.values(files).join()).not.toContain('secret": "stranger');
  });

  it("does not stumble over a node whose events it cannot read", async () => {
    const facts = { nodeId: NODE_B, events: [{ time: "2026-12-24T06:00:00.000Z", type: "member-died" }] };
    const port = await door({
      "/status": json(exampleStatus({ nodeId: NODE_B })),
      "/debug": json(facts),
      "/metrics": METRICS,
    });
    const { output } = await run([{ name: "odd", httpPort: port }], "--out", path);
    expect(output).toMatch(/^2 of 2 nodes responded/);
    expect(output).toContain(`odd-bbbb: 127.0.0.1:${port}/debug is not a Crema node`);
  });

  it("gives a node up that says nothing", async () => {
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
    let asked = 0;
    const silent: Answer = () => {
      asked++;
      // The last question has come: nobody waits for anything but the time.
      if (asked === 3) vi.advanceTimersByTime(10_000);
    };
    const port = await door({ "/status": silent, "/debug": silent, "/metrics": silent });
    const { output } = await run([{ name: "silent", httpPort: port }], "--out", path);
    expect(output).toContain(`warning: silent-bbbb: 127.0.0.1:${port} timed out`);
  });

  it("does not replace a file unless it is told to", async () => {
    writeFileSync(path, "older");
    await expect(run([], "--out", path)).rejects.toThrow("already exists; use --force to replace it");
    expect(readFileSync(path, "utf8")).toBe("older");
    await run([], "--out", path, "--force");
    expect(unpacked()["README.txt"]).toContain("complete");
  });

  it("leaves nothing behind when nobody answers", async () => {
    const { command, given } = await readCommandLine(["debug", "--out", path]);
    const cluster = new ClusterHttp(`127.0.0.1:${await deadDoor()}`);
    const context = { cluster, colours: PLAIN, stdout: process.stdout, stdin: process.stdin };
    await expect(command.run(given, context)).rejects.toThrow("cannot connect to");
    expect([existsSync(path), readdirSync(folder)]).toEqual([false, []]);
  });

  it("needs to know where to write", async () => {
    await expect(run([])).rejects.toThrow("debug needs --out file");
  });
});

it.each([
  ["web-1", "web-1"],
  ["../../etc/passwd", "etc-passwd"],
  ["127.0.0.1:7946", "127.0.0.1-7946"],
  ["--force", "force"],
  ["Küche 2\n", "K-che-2-"],
  ["..", ""],
  ["n".repeat(100), "n".repeat(64)],
])("a folder for %j is called %j", (text, name) => {
  expect(fileName(text)).toBe(name);
});
