/**
 * The operator's commands against an HTTP door that answers what a test tells it to.
 */
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { PassThrough, Writable } from "node:stream";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { CommandFailed } from "../../cli/command-failed.ts";
import { ClusterHttp } from "../../cli/operator/cluster-http.ts";
import type { CommandContext } from "../../cli/operator/command.ts";
import { readCommandLine } from "../../cli/operator/command-line.ts";
import { PLAIN } from "../../cli/terminal/colours.ts";
import { UsageError } from "../../cli/usage-error.ts";
import { groupId } from "../../src/foundation/base/ids.ts";
import { packValue } from "../../src/foundation/encoding/packed-values.ts";
import type { OldMember, RecoveryPlan, UpgradePlan } from "../../src/index.ts";
import { freePorts } from "../support/free-ports.ts";
import { exampleRebalance, exampleStatus, NODE_A, NODE_B } from "./example-status.ts";

interface Seen {
  readonly line: string;
  readonly body: string;
}

let server: Server;
let seen: Seen[];
let answer: (request: IncomingMessage, response: ServerResponse) => void;

beforeEach(async () => {
  seen = [];
  answer = (request, response) => {
    if (request.url === "/status") response.end(JSON.stringify(exampleStatus()));
    else response.writeHead(204).end();
  };
  server = createServer((request, response) => {
    const parts: Buffer[] = [];
    request.on("data", (part: Buffer) => parts.push(part));
    request.on("end", () => {
      seen.push({ line: `${request.method} ${request.url}`, body: Buffer.concat(parts).toString() });
      answer(request, response);
    });
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
});

afterEach(async () => {
  server.closeAllConnections();
  server.close();
  await once(server, "close");
});

async function run(
  argv: readonly string[],
  input = "",
  isTTY = false,
): Promise<{ code: number; output: string; errors: string }> {
  const { command, given } = await readCommandLine(argv);
  let output = "";
  const stdout = new Writable({
    write(chunk, _encoding, done) {
      output += String(chunk);
      done();
    },
  });
  let errors = "";
  const stderr = vi.spyOn(process.stderr, "write").mockImplementation((chunk) => {
    errors += String(chunk);
    return true;
  });
  const stdin = new PassThrough();
  stdin.end(input);
  try {
    const context = {
      ...contextOf(server),
      stdout: Object.assign(stdout, { isTTY }) as never,
      stdin: stdin as never,
    };
    const code = await command.run(given, context);
    return { code, output, errors };
  } finally {
    stderr.mockRestore();
  }
}

function contextOf(door: Server): CommandContext {
  const address = door.address();
  if (address === null || typeof address === "string") throw new Error("the test server is not listening");
  const cluster = new ClusterHttp(`127.0.0.1:${address.port}`);
  return { cluster, colours: PLAIN, stdout: process.stdout, stdin: process.stdin };
}

describe("crema", () => {
  it("prints the status as tables, or as JSON in full", async () => {
    const tables = await run(["status"]);
    expect(tables.output).toContain("3 of 3 members alive");
    const json = await run(["status", "--json"]);
    expect(JSON.parse(json.output)).toEqual(exampleStatus());
    expect(JSON.parse((await run(["members", "--json"])).output)).toHaveLength(3);
    expect(JSON.parse((await run(["shards", "--json"])).output)).toHaveLength(4);
  });

  it("ends with 1 for --check when anything is wrong, and only then", async () => {
    expect((await run(["status", "--check"])).code).toBe(0);
    const members = exampleStatus().members.map((member, at) =>
      at === 1 ? { ...member, trouble: { kind: "disk-stalled", reason: "it waits" } as const } : member,
    );
    answer = (_request, response) => void response.end(JSON.stringify(exampleStatus({ members })));
    const { code, output } = await run(["status", "--check"]);
    expect(code).toBe(1);
    expect(output).toContain("warning: node-2 at 127.0.0.1:7947: it waits\n");
    expect(seen).toHaveLength(2);
    expect((await run(["status"])).code).toBe(0);
    expect((await run(["members"])).output).toContain("disk stalled");
  });

  it("says what it has done as JSON, too", async () => {
    const document = async (...argv: readonly string[]) => {
      const { code, output } = await run([...argv, "--json"]);
      return [code, JSON.parse(output)];
    };
    expect(await document("set", "k", "v")).toEqual([0, { key: "k", stored: true }]);
    expect(await document("del", "k")).toEqual([0, { key: "k", deleted: true }]);
    expect(await document("rebalance", "pause")).toEqual([0, { paused: true }]);
    expect(await document("join", "a:1")).toEqual([0, { joined: true, seeds: ["a:1"] }]);
    answer = (_request, response) => void response.end("Alice");
    expect(await document("get", "k")).toEqual([0, { key: "k", value: "Alice" }]);
    answer = (_request, response) => void response.end(Buffer.of(0xff, 0));
    expect(await document("get", "k")).toEqual([0, { key: "k", valueBase64: "/wA=" }]);
    answer = (_request, response) =>
      void response.writeHead(404).end('{"code":"KEY_NOT_FOUND","message":""}');
    expect(await document("get", "k")).toEqual([1, { key: "k", value: null }]);
    expect(await document("del", "k")).toEqual([1, { key: "k", deleted: false }]);
    answer = (_request, response) => void response.writeHead(503).end('{"ready":false,"reason":"it waits"}');
    expect(await document("health")).toEqual([1, { ready: false, reason: "it waits", problems: [] }]);
  });

  it("watches until the node goes, and repeats nothing that has not changed", async () => {
    let asked = 0;
    answer = (_request, response) => {
      asked++;
      if (asked === 4) response.destroy();
      else response.end(JSON.stringify(exampleStatus({ mapVersion: asked < 3 ? 1 : 2 })));
    };
    let printed = "";
    const { command, given } = await readCommandLine(["status", "--watch"]);
    const stdout = new Writable({
      write(chunk, _encoding, done) {
        printed += String(chunk);
        done();
      },
    });
    const watching = command.run(given, { ...contextOf(server), stdout: stdout as never });
    await expect(watching).rejects.toThrow(/cannot connect/);
    expect([...printed.matchAll(/map version (\d)/g)].map((match) => match[1])).toEqual(["1", "2"]);
  });

  it("reads, writes and removes keys whatever they hold", async () => {
    answer = (request, response) => {
      if (request.url?.startsWith("/keys/")) response.writeHead(404).end();
      else if (request.method === "GET") response.end("Alice");
      else response.writeHead(204).end();
    };
    expect(await run(["get", "user/1 ü"])).toEqual({ code: 0, output: "Alice\n", errors: "" });
    expect((await run(["get", "k", "--raw", "--local"])).output).toBe("Alice");
    expect(await run(["set", "k", "Bob", "--ttl", "90s"])).toMatchObject({ code: 0, output: "OK\n" });
    expect((await run(["set", "7", "007"])).code).toBe(0);
    expect((await run(["set", "k"], "from a pipe")).code).toBe(0);
    expect((await run(["del", "k"])).code).toBe(0);
    expect(seen).toEqual([
      { line: "GET /kv/user%2F1%20%C3%BC", body: "" },
      { line: "GET /kv/k?consistency=local", body: "" },
      { line: "GET /keys/k", body: "" },
      { line: "PUT /kv/k?ttlMs=90000", body: "Bob" },
      { line: "GET /keys/7", body: "" },
      { line: "PUT /kv/7", body: "007" },
      { line: "GET /keys/k", body: "" },
      { line: "PUT /kv/k", body: "from a pipe" },
      { line: "DELETE /kv/k", body: "" },
    ]);
  });

  it("shows a packed value on a terminal, writes one, and warns when text replaces one", async () => {
    const packed = Buffer.from(packValue({ on: true }));
    let shown = { isPacked: true, isShortened: false };
    answer = ({ method, url }, response) =>
      void response.end(url === "/keys/k" ? JSON.stringify(shown) : method === "GET" ? packed : "");
    expect((await run(["get", "k"], "", true)).output).toBe("{ on: true } (packed)\n");
    expect((await run(["get", "k"])).output).toBe(`${packed}\n`);
    expect(await run(["set", "k", "false"])).toMatchObject({
      code: 0,
      output: "OK\n",
      errors: expect.stringContaining("--packed"),
    });
    shown = { isPacked: false, isShortened: true };
    expect((await run(["set", "k", "false"])).errors).toContain("--packed");
    expect(await run(["set", "k", '{"on":true}', "--packed"])).toEqual({
      code: 0,
      output: "OK\n",
      errors: "",
    });
    expect(seen.at(-1)).toEqual({ line: "PUT /kv/k", body: String(packed) });
    await expect(run(["set", "k", "off", "--packed"])).rejects.toThrow("--packed needs a JSON value");
    answer = (request, response) => void response.writeHead(request.method === "GET" ? 403 : 204).end();
    expect(await run(["set", "k", "without the right to read"])).toEqual({
      code: 0,
      output: "OK\n",
      errors: "",
    });
  });

  it("pauses, resumes and shows the rebalancing", async () => {
    answer = ({ url }, response) =>
      void response.end(JSON.stringify(url === "/status" ? exampleStatus() : exampleRebalance()));
    expect(await run(["rebalance", "pause"])).toMatchObject({ code: 0, output: "OK\n" });
    expect(await run(["rebalance", "resume"])).toMatchObject({ code: 0, output: "OK\n" });
    expect((await run(["rebalance", "status"])).output).toContain("rebalancing is enabled");
    expect(JSON.parse((await run(["rebalance", "status", "--json"])).output)).toEqual(exampleRebalance());
    expect(seen.map(({ line, body }) => `${line} ${body}`.trim())).toEqual([
      "POST /rebalance/pause {}",
      "POST /rebalance/resume {}",
      "GET /rebalance",
      "GET /status",
      "GET /rebalance",
    ]);
  });

  it("waits until the others do not list a node any more, however long its order takes", async () => {
    const { members } = exampleStatus();
    let asked = 0;
    answer = (request, response) => {
      if (request.method === "POST") {
        response.writeHead(504).end('{"code":"CREMA_TIMEOUT","message":"still draining","retryable":true}');
        return;
      }
      asked++;
      const left = members.filter(({ nodeId }) => asked < 4 || nodeId !== NODE_B);
      response.end(JSON.stringify(exampleStatus({ members: left })));
    };
    expect(await run(["leave", "node-2", "--wait", "30s"])).toMatchObject({ code: 0, output: "OK\n" });
    expect(asked).toBe(4);
    expect(seen.filter(({ line }) => line.startsWith("POST"))).toEqual([
      { line: "POST /admin/leave", body: `{"nodeId":"${NODE_B}"}` },
    ]);
    // Without the flag the same answer is the end.
    await expect(run(["leave", "node-2"])).rejects.toThrow("no member matches");
    await expect(run(["leave", "node-1"])).rejects.toThrow("still draining [CREMA_TIMEOUT]");
  });

  it("does not take a node for gone whose drain is not over in time, or of which nobody else can tell", async () => {
    await expect(run(["leave", "node-2", "--wait", "100ms"])).rejects.toThrow(/is still draining/);
    // The asked one leaves; the other members have doors where nobody answers.
    const [vacant] = await freePorts(1);
    const members = exampleStatus().members.map((member) => ({ ...member, httpPort: vacant }));
    answer = (request, response) => {
      if (request.method === "POST") response.writeHead(204).end();
      else response.end(JSON.stringify(exampleStatus({ members })));
    };
    await expect(run(["leave", "--wait", "300ms"])).rejects.toThrow(/is still draining/);
  });

  it("ends with 1 when a key is not there", async () => {
    answer = (_request, response) =>
      response.writeHead(404).end('{"code":"KEY_NOT_FOUND","message":"no such key"}');
    expect(await run(["get", "k"])).toEqual({ code: 1, output: "", errors: "crema: no such key: k\n" });
    expect((await run(["del", "k"])).code).toBe(1);
  });

  it("does not take the 404 of another program for a missing key", async () => {
    answer = (_request, response) => response.writeHead(404).end("nothing here");
    await expect(run(["get", "k"])).rejects.toThrow("HTTP 404: nothing here");
  });

  it("joins by address and drains by any name a member has", async () => {
    await run(["join", "10.0.0.9:7946", "10.0.0.10:7946"]);
    await run(["leave"]);
    for (const name of ["bbbb", NODE_B, "node-2", "127.0.0.1:7947"]) await run(["leave", name]);
    expect(
      seen.filter(({ line }) => line.startsWith("POST")).map(({ line, body }) => `${line} ${body}`),
    ).toEqual([
      'POST /admin/join {"seeds":["10.0.0.9:7946","10.0.0.10:7946"]}',
      "POST /admin/leave {}",
      ...Array.from({ length: 4 }, () => `POST /admin/leave {"nodeId":"${NODE_B}"}`),
    ]);
    await expect(run(["leave", "zzzz"])).rejects.toThrow("no member matches 'zzzz'");
    await run(["join", "10.0.0.9"]);
    expect(seen.at(-1)?.body).toBe('{"seeds":["10.0.0.9:7946"]}');
    await expect(run(["join", "a:b:c"])).rejects.toThrow("'a:b:c' is not host:port");
  });

  it("prints events with the names of members", async () => {
    answer = ({ url }, response) => {
      const event = { type: "leader-changed", group: 1, leader: NODE_B, term: 4 };
      response.end(`${JSON.stringify(url === "/status" ? exampleStatus() : event)}\n`);
    };
    expect((await run(["events"])).output).toContain("shard 0 is led by node-2 in term 4");
  });

  it("prints events as lines and skips heartbeats", async () => {
    answer = (_request, response) => {
      response.write('{"type":"heartbeat"}\n{"type":"map-ch');
      response.end('anged","version":4}\n\n');
    };
    const { output, code } = await run(["events"]);
    expect(output).toMatch(/^\d\d:\d\d:\d\d {2}cluster map is at version 4\n$/);
    expect(code).toBe(1);
    expect((await run(["events", "--json"])).output).toBe('{"type":"map-changed","version":4}\n');
  });

  it("says so when the stream of events breaks off", async () => {
    answer = (_request, response) => {
      response.write('{"type":"ready"}\n');
      setImmediate(() => response.destroy());
    };
    await expect(run(["events"])).rejects.toThrow(/^127\.0\.0\.1:\d+ closed the connection$/);
  });

  it("repeats what the node says when it refuses, and whether a write may have happened", async () => {
    answer = (_request, response) => {
      const failure = {
        code: "CREMA_TIMEOUT",
        message: "no answer in 5 s",
        retryable: true,
        ambiguous: true,
      };
      response.writeHead(504).end(JSON.stringify(failure));
    };
    await expect(run(["set", "k", "v"])).rejects.toThrow(
      "no answer in 5 s [CREMA_TIMEOUT]\nThe write may or may not have been applied.",
    );
    answer = (_request, response) => response.writeHead(502).end("<html>");
    await expect(run(["status"])).rejects.toThrow("HTTP 502: <html>");
  });

  it("says what address nobody answers at, and what to do", async () => {
    const [vacant] = await freePorts(1);
    const failure = await new ClusterHttp(`127.0.0.1:${vacant}`).status().catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(CommandFailed);
    expect(String(failure)).toContain(`cannot connect to http://127.0.0.1:${vacant} (ECONNREFUSED)`);
    expect(String(failure)).toContain("--http host:port or CREMA_HTTP");
  });
});

describe("the command line of crema", () => {
  it.each([
    [[], "missing command"],
    [["stats"], "unknown command 'stats'; did you mean status?"],
    [["status", "--jsn"], "unknown flag --jsn of 'status'; did you mean --json?"],
    [["status", "extra"], "unexpected argument 'extra' after status"],
    [["rebalance"], "rebalance needs a subcommand: status or pause or resume"],
    [["get"], "get needs <key>"],
    [["set", "--ttl", "1h"], "set needs <key> [value]"],
    [["get", "a", "b"], "unexpected argument 'b' after get"],
    [["set", "k", "v", "--ttl"], "--ttl needs a value: duration"],
    [["set", "k", "v", "--ttl", "1", "--ttl", "2"], "--ttl was given 2 times; it takes one value"],
    [["status", "--http"], "--http needs a value: host:port"],
    [["get", "a", "--", "--b"], "unexpected argument '--b' after get"],
    [["--", "--b"], "unknown command '--b'"],
  ])("refuses %j", async (argv, message) => {
    const refusal = await readCommandLine(argv).catch((error: unknown) => error);
    expect(refusal).toBeInstanceOf(UsageError);
    if (refusal instanceof Error) expect(refusal.message).toMatch(message);
  });

  it.each([
    [["set", "key", "--", "--value"], "key", "--value"],
    [["set", "--", "--key", "--"], "--key", "--"],
    [["set", "..", "-5"], "..", "-5"],
  ])("takes what stands after -- as it is: %j", async (argv, key, value) => {
    const { given } = await readCommandLine(argv);
    expect(given.positional).toEqual({ key, value });
  });

  it("takes several nodes as one list or one by one", async () => {
    for (const flags of [
      ["--http", "a:1,b:1"],
      ["--http", "a:1", "--http", "b:1"],
    ])
      expect((await readCommandLine(["status", ...flags])).given.flags.http).toBe("a:1,b:1");
  });

  it.each(["soon", "0", "-1"])("refuses the time to live %s", async (ttl) => {
    await expect(run(["set", "k", "v", `--ttl=${ttl}`])).rejects.toThrow(UsageError);
  });

  it.each(["soon", "0", "-1"])("refuses to wait for %s", async (time) => {
    await expect(run(["leave", `--wait=${time}`])).rejects.toThrow(UsageError);
    expect(seen).toEqual([]);
  });

  it.each(["0", "10", "three", ""])("refuses to start %j nodes", async (nodes) => {
    await expect(run(["local", `--nodes=${nodes}`])).rejects.toThrow(UsageError);
  });
});

describe("recover", () => {
  const plan: RecoveryPlan = {
    lost: [NODE_B],
    obstacle: null,
    steps: [
      {
        group: groupId(0),
        node: NODE_A,
        lastIndex: 17,
        lastTerm: 2,
        voters: [NODE_A, NODE_B],
        answering: [NODE_A],
      },
      { group: groupId(4), node: NODE_A, lastIndex: 0, lastTerm: 0, voters: [NODE_B], answering: [] },
    ],
  };

  function answerWith(told: RecoveryPlan): void {
    answer = (request, response) => {
      response.end(JSON.stringify(request.url === "/status" ? exampleStatus() : told));
    };
  }

  it("without --force tells what it would do and what it costs, and does nothing", async () => {
    answerWith(plan);
    const { code, output } = await run(["recover"]);
    expect(code).toBe(0);
    expect(output).toMatch(/system +node-1 node-2 +node-1 +node-1 +17/);
    expect(output).toMatch(/shard 3 +node-2 +- +node-1 +no replica/);
    expect(output).toContain("No replica is left of 1 shard");
    expect(output).toContain("Nothing was changed.");
    expect(seen.map(({ line }) => line).sort()).toEqual(["GET /admin/recover", "GET /status"]);
  });

  it("with --force orders it for exactly the members it has named", async () => {
    answerWith(plan);
    const { code, output } = await run(["recover", "--force"]);
    expect(code).toBe(0);
    expect(output).toContain("Done: 2 groups recovered.");
    expect(seen.at(-1)).toEqual({ line: "POST /admin/recover", body: JSON.stringify({ lost: [NODE_B] }) });
  });

  it("with --acknowledge clears the reports of discarded writes, and refuses --force beside it", async () => {
    answerWith({ acknowledged: [{}, {}] });
    expect((await run(["recover", "--acknowledge"])).output).toContain("Acknowledged 2 reports");
    await expect(run(["recover", "--acknowledge", "--force"])).rejects.toThrow("cannot be combined");
    expect(seen.map(({ line }) => line)).toEqual(["POST /admin/recover/acknowledge"]);
  });

  it("says why it cannot be done yet", async () => {
    answerWith({ ...plan, obstacle: "node x still considers node y alive" });
    expect((await run(["recover"])).output).toContain(
      "Not possible now: node x still considers node y alive.",
    );
  });

  it("orders nothing when there is nothing to recover, and prints JSON for programs", async () => {
    answerWith({ lost: [], obstacle: null, steps: [] });
    expect((await run(["recover", "--force"])).output).toContain("there is nothing to recover");
    expect(JSON.parse((await run(["recover", "--json"])).output)).toEqual({
      lost: [],
      obstacle: null,
      steps: [],
    });
    expect(seen.every(({ line }) => line.startsWith("GET "))).toBe(true);
  });
});

describe("upgrade", () => {
  const old: OldMember = { nodeId: NODE_B, name: "b", address: "10.0.0.2:7946", release: "0.1.0" };
  const silent: OldMember = { ...old, name: "", address: "10.0.0.3:7946", release: null };
  const answerWith = (tooOld: readonly OldMember[], clusterVersion = 1): UpgradePlan => {
    const plan = { clusterVersion, nextVersion: 2, release: "0.2.0", tooOld };
    answer = (_request, response) => void response.end(JSON.stringify(plan));
    return plan;
  };

  it("orders it, and says what is so from then on", async () => {
    answerWith([]);
    expect(await run(["upgrade"])).toMatchObject({
      code: 0,
      output: "The cluster is now at version 2: every member needs release 0.2.0 or newer.\n",
    });
    expect(seen.map(({ line }) => line)).toEqual(["POST /admin/upgrade"]);
    answerWith([], 2);
    expect((await run(["upgrade"])).output).toContain("already at version 2");
  });

  it("with --dry-run changes nothing, and names who stands in the way", async () => {
    answerWith([]);
    const { code, output } = await run(["upgrade", "--dry-run"]);
    expect(code).toBe(0);
    expect(output).toContain("'crema upgrade' raises the cluster from version 1 to 2");
    const plan = answerWith([old, silent]);
    await expect(run(["upgrade", "--dry-run"])).rejects.toThrow(
      /0\.2\.0 or newer first.*\n {2}b at 10\.0\.0\.2:7946 \(.+\) runs 0\.1\.0\n {2}10\.0\.0\.3:7946 \(.+\) is unreachable$/,
    );
    const told = await run(["upgrade", "--dry-run", "--json"]);
    expect([told.code, JSON.parse(told.output)]).toEqual([1, plan]);
    expect(seen.every(({ line }) => line === "GET /admin/upgrade")).toBe(true);
  });
});
