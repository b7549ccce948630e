/** `file:` and `exec:` seeds, and providers of programs, with real nodes and clients on loopback. */
// @tier main-timing
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import { afterAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { environmentName, SECRET_FLAGS } from "../../../cli/daemon/flags.ts";
import { CremaClient } from "../../../src/client-index.ts";
import { CremaNode, formatAddress } from "../../../src/index.ts";
import { readAddressList } from "../../../src/network/discovery/address-list.ts";
import { execProvider } from "../../../src/network/discovery/exec-provider.ts";
import { fileProvider } from "../../../src/network/discovery/file-provider.ts";
import { freePorts } from "../../support/free-ports.ts";

const folder = mkdtempSync(join(tmpdir(), "crema-seeds-"));
afterAll(() => rmSync(folder, { recursive: true }));

const list = async (provider, signal = new AbortController().signal) =>
  (await provider.list({ port: 7, signal })).map(formatAddress);

/** A node that is being opened, and its log. */
function launch(options) {
  const lines = [];
  const abort = new AbortController();
  const onLog = (level, message) => lines.push(`${level}: ${message}`);
  const opened = CremaNode.open(
    { port: 0, shards: 1, gossip: "local", ...options },
    { onLog, signal: abort.signal },
  );
  const ended = opened.catch(() => null);
  onTestFinished(async () => {
    abort.abort();
    await (await ended)?.close();
  });
  return { opened, logs: (text) => expect.poll(() => lines.join("\n")).toContain(text) };
}

describe("a list of addresses", () => {
  const TEXT = "# fleet\n10.0.0.1\n\n  b.example:1 # second\n[::1]:2\tfd00::1,c\n";

  it.each([
    ["UTF-8", Buffer.from(TEXT)],
    ["a byte order mark and CRLF", Buffer.from(`\uFEFF${TEXT.replaceAll("\n", "\r\n")}`)],
    ["UTF-16", Buffer.from(`\uFEFF${TEXT}`, "utf16le")],
    ["big-endian UTF-16", Buffer.from(`\uFEFF${TEXT}`, "utf16le").swap16()],
  ])("is read in %s", (_, bytes) => {
    expect(readAddressList(bytes, 7).map(formatAddress)).toEqual([
      "10.0.0.1:7",
      "b.example:1",
      "[::1]:2",
      "[fd00::1]:7",
      "c:7",
    ]);
  });

  it("names the line of anything else", async () => {
    expect(() => readAddressList(Buffer.from('a\n"10.0.0.1"'), 7)).toThrow(
      /^line 2: .* is not host or host:port/,
    );
    await fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        try {
          readAddressList(bytes, 7);
        } catch (error) {
          expect(error.message).toMatch(/^line \d+: |save it as UTF-8$/);
        }
      }),
    );
  });

  it("must be a regular file", async () => {
    await expect(list(fileProvider(folder))).rejects.toThrow("not a regular file");
  });
});

describe("a command", () => {
  const script = (text) => execProvider("sh", ["-c", text]);

  it("runs without a shell and without the node's secrets", async () => {
    const names = [...SECRET_FLAGS, "source-password"].map(environmentName);
    for (const name of names) vi.stubEnv(name, "private");
    vi.stubEnv("CREMA_ZONE", "a");
    const secrets = names.map((name) => `$${name}`).join("");
    onTestFinished(() => vi.unstubAllEnvs());
    expect(await list(script(`echo $CREMA_ZONE${secrets}; echo noise >&2`))).toEqual(["a:7"]);
    await expect(list(execProvider("echo", ["$HOME"]))).rejects.toThrow('"$HOME" is not host');
  });

  it("fails with its cause, and its output does not count", async () => {
    await expect(list(script("echo a; echo denied >&2; exit 3"))).rejects.toThrow("exit code 3: denied");
    await expect(list(execProvider(join(folder, "none"), []))).rejects.toThrow("not found");
    await expect(list(script("yes a"))).rejects.toThrow("more than 1 MiB");
  });

  it.runIf(process.platform === "linux")("is ended with its children when aborted", async () => {
    const file = join(folder, "pid");
    const abort = new AbortController();
    const listing = list(script(`sleep 600 & echo $! > ${file}; wait`), abort.signal);
    await expect.poll(() => readFileSync(file, "utf8")).toMatch(/\d\n/);
    abort.abort();
    await expect(listing).rejects.toThrow("stopped");
    const stat = `/proc/${readFileSync(file, "utf8").trim()}/stat`;
    await expect.poll(() => !existsSync(stat) || readFileSync(stat, "utf8").includes(") Z ")).toBe(true);
  });
});

it("nodes found from a file that is empty at first, warn when it leads nowhere, and recover", async () => {
  const file = join(folder, "seeds");
  const [vacant, ...ports] = await freePorts(4);
  const write = (...listed) => writeFileSync(file, listed.map((port) => `127.0.0.1:${port}\n`).join(""));
  write();
  const options = { seeds: [`file:${file}`], secret: "ab".repeat(32) };
  const [first, second] = ports.slice(0, 2).map((port) => launch({ ...options, port, bootstrapExpect: 2 }));
  const third = launch({ ...options, port: ports[2] });
  await third.logs("needs --bootstrap-expect");
  await first.logs("do not list this node yet");
  write(vacant, ports[0], ports[1]);
  const nodes = await Promise.all([first, second, third].map(({ opened }) => opened));
  expect(new Set(nodes.map(({ clusterId }) => clusterId)).size).toBe(1);

  await nodes[0].waitUntilReady();
  await nodes[0].put("key", "value");
  const client = await CremaClient.connect({ nodes: [`exec:cat ${file}`], secret: options.secret });
  onTestFinished(() => client.close());
  expect(await client.consistentGet("key")).toBe("value");

  write(vacant);
  await first.logs(`warn: no seed leads to this cluster (no member at 127.0.0.1:${vacant})`);
  // The status includes the problems of the other nodes, which read the file at their own times.
  const kinds = async () => (await nodes[0].status()).problemList.map(({ kind }) => kind);
  expect(await kinds()).toContain("seeds-gone");
  write(ports[2]);
  await first.logs("a seed leads to this cluster again");
  await expect.poll(kinds).not.toContain("seeds-gone");
});

it("a client follows a program's provider to a new cluster, and closes it", async () => {
  let node = await launch({}).opened;
  const provider = {
    name: "registry",
    intervalMs: 50,
    list: vi.fn(async () => [node.clusterAddress]),
    close: vi.fn(),
  };
  const client = await CremaClient.connect({ nodes: [provider] });
  onTestFinished(() => client.close());
  const rejoined = new Promise((resolve) => client.on("rejoined", resolve));
  const old = node;
  node = await launch({}).opened;
  await old.close();
  expect(await rejoined).toMatchObject({ clusterId: node.clusterId });
  await client.close();
  expect(provider.close).toHaveBeenCalledOnce();
});

it("a listed host without a port has the node's own port", async () => {
  const [port] = await freePorts(1);
  const seeds = [{ name: "registry", list: async () => ["127.0.0.1"] }];
  expect((await launch({ port, seeds, bootstrapExpect: 1 }).opened).clusterId).not.toBeNull();
});

it("a client names the provider that gave it no address", async () => {
  const provider = { name: "registry", list: () => Promise.reject(new Error("denied")) };
  await expect(CremaClient.connect({ nodes: [provider], connectTimeoutMs: 200 })).rejects.toMatchObject({
    code: "CREMA_UNREACHABLE",
    message: expect.stringContaining("seed provider registry failed: denied"),
  });
});

describe.concurrent("join on the side of the cluster", () => {
  async function open(context, options = {}) {
    const node = await CremaNode.open({ port: 0, shards: 1, gossip: "local", ...options });
    context.onTestFinished(() => node.close());
    await node.waitUntilReady();
    return node;
  }

  it.for([false, true])(
    "brings in a node that is waiting (the cluster has data: %s)",
    async (hasData, context) => {
      const member = await open(context);
      if (hasData) await member.put("key", "value");
      const [port, vacant] = await freePorts(2);
      let opening = null;
      await new Promise((resolve) => {
        const onEvent = ({ type }) => type === "seed-unreachable" && resolve();
        opening = CremaNode.open({ port, seeds: [`127.0.0.1:${vacant}`] }, { onEvent });
      });
      const { clusterId } = member;
      await member.join([`127.0.0.1:${port}`]);
      const guest = await opening;
      context.onTestFinished(() => guest.close());
      expect([member.clusterId, guest.clusterId]).toEqual([clusterId, clusterId]);
    },
  );

  it("brings in a node that is alone and empty", async (context) => {
    const [member, guest] = await Promise.all([open(context), open(context)]);
    await member.put("key", "value");
    await member.join([guest.clusterAddress]);
    await guest.waitUntilReady();
    expect(await guest.consistentGet("key")).toBe("value");
  });

  it("leaves a node with data serving its own cluster", async (context) => {
    const [member, guest] = await Promise.all([open(context), open(context)]);
    await Promise.all([member.put("key", "ours"), guest.put("key", "theirs")]);
    await expect(member.join([guest.clusterAddress])).rejects.toMatchObject({
      code: "CREMA_CLUSTER_MISMATCH",
    });
    expect([await member.consistentGet("key"), await guest.consistentGet("key")]).toEqual(["ours", "theirs"]);
  });
});
