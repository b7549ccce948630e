/**
 * The Redis port with a certificate: who comes in, who does not, and a renewal while clients are connected.
 */
import { execFileSync } from "node:child_process";
import { readFileSync, renameSync } from "node:fs";
import { connect as connectPlain } from "node:net";
import { join } from "node:path";
import { connect, type DetailedPeerCertificate, type TLSSocket } from "node:tls";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { expect, onTestFinished, test } from "vitest";
import { testFolder } from "../durability/backup-process.ts";
import { NodeProcess } from "../node-process.ts";
import { waitUntil } from "../wait-until.ts";

interface Certificate {
  readonly cert: string;
  readonly key: string;
}

/** A certificate that vouches for itself. */
function certificate(folder: string, name: string): Certificate {
  const files = { cert: join(folder, `${name}.pem`), key: join(folder, `${name}.key`) };
  const curve = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"];
  const subject = ["-subj", `/CN=${name}`, "-addext", "subjectAltName=IP:127.0.0.1"];
  execFileSync("openssl", ["req", "-x509", ...curve, "-keyout", files.key, "-out", files.cert, ...subject], {
    stdio: "pipe",
  });
  return files;
}

async function start(flags: Record<string, string>): Promise<NodeProcess> {
  const node = new NodeProcess("node", { shards: "4", ...flags }, [], ["env", "CREMA_PASSWORD=pw"]);
  onTestFinished(() => node.kill());
  await node.untilReady();
  return node;
}

/** Resolves with what the server shows, once it has answered PING. */
async function greet(port: number, files: Certificate, own?: Certificate): Promise<DetailedPeerCertificate> {
  const identity = own === undefined ? {} : { cert: readFileSync(own.cert), key: readFileSync(own.key) };
  const socket: TLSSocket = connect({ port, host: "127.0.0.1", ca: readFileSync(files.cert), ...identity });
  try {
    return await new Promise((resolve, reject) => {
      socket.on("error", reject);
      socket.on("close", () => reject(new Error("closed")));
      socket.on("data", (answer) => {
        expect(answer.toString()).toBe("-NOAUTH Authentication required.\r\n");
        resolve(socket.getPeerCertificate(true));
      });
      socket.write("PING\r\n");
    });
  } finally {
    socket.destroy();
  }
}

test("ioredis and node-redis connect with rediss://, and read what was written in many pieces", async () => {
  const files = certificate(await testFolder(), "server");
  const node = await start({ "resp-tls-cert": files.cert, "resp-tls-key": files.key });
  const tls = { ca: readFileSync(files.cert) };
  const io = new Redis(`rediss://:pw@127.0.0.1:${node.respPort}`, { tls });
  onTestFinished(() => io.disconnect());
  const value = "0123456789abcdef".repeat(200_000);
  const writes = io.pipeline();
  for (let n = 0; n < 500; n++) writes.set(`key:${n}`, String(n));
  expect((await writes.set("large", value).exec())?.filter(([error]) => error !== null)).toEqual([]);
  const redis = createClient({
    url: `rediss://:pw@127.0.0.1:${node.respPort}`,
    socket: { tls: true, ...tls },
  });
  await redis.connect();
  onTestFinished(() => redis.destroy());
  expect(await redis.get("large")).toBe(value);
  expect(await redis.get("key:499")).toBe("499");
});

test("who does not encrypt is cut off, and the log says so; the node stops in order all the same", async () => {
  const files = certificate(await testFolder(), "server");
  const node = await start({ "resp-tls-cert": files.cert, "resp-tls-key": files.key });
  const plain = connectPlain(node.respPort, "127.0.0.1");
  plain.on("error", () => undefined);
  const closed = new Promise((resolve) => plain.once("close", resolve));
  plain.write("PING\r\n");
  plain.resume();
  await closed;
  await waitUntil("the log tells", 10_000, () =>
    node.lines.some((line) =>
      line.includes("authentication failed: TLS handshake with the Redis client at 127.0.0.1:"),
    )
      ? true
      : null,
  );
  // Says nothing, and is still expected to begin.
  const silent = connectPlain(node.respPort, "127.0.0.1");
  silent.on("error", () => undefined);
  await new Promise((resolve) => silent.once("connect", resolve));
  expect((await node.terminate()).code).toBe(0);
});

test("with --resp-tls-ca clients need a certificate that counts", async () => {
  const folder = await testFolder();
  const [server, client, stranger] = ["server", "client", "stranger"].map((name) =>
    certificate(folder, name),
  );
  if (server === undefined) throw new Error("three certificates were made");
  const node = await start({
    "resp-tls-cert": server.cert,
    "resp-tls-key": server.key,
    "resp-tls-ca": client?.cert ?? "",
  });
  expect((await greet(node.respPort, server, client)).subject.CN).toBe("server");
  await expect(greet(node.respPort, server, stranger)).rejects.toThrow();
  await expect(greet(node.respPort, server)).rejects.toThrow();
});

test("a renewed certificate counts for new connections, and the old ones stay", async () => {
  const folder = await testFolder();
  const [old, next] = [certificate(folder, "old"), certificate(folder, "next")];
  const node = await start({ "resp-tls-cert": old.cert, "resp-tls-key": old.key });
  const tls = { ca: readFileSync(old.cert) };
  const before = new Redis(`rediss://:pw@127.0.0.1:${node.respPort}`, { tls, retryStrategy: () => null });
  onTestFinished(() => before.disconnect());
  await before.set("a", "1");
  const renewed = { cert: join(folder, "copy.pem"), key: next.key };
  execFileSync("cp", [next.cert, renewed.cert]);
  renameSync(next.cert, old.cert);
  renameSync(next.key, old.key);
  await waitUntil("the new certificate is shown", 20_000, async () =>
    greet(node.respPort, renewed).then(
      ({ subject }) => subject.CN === "next" || null,
      () => null,
    ),
  );
  expect(await before.get("a")).toBe("1");
});

test("a key of another certificate is refused at the start", async () => {
  const folder = await testFolder();
  const [server, other] = [certificate(folder, "server"), certificate(folder, "other")];
  const node = new NodeProcess("node", { "resp-tls-cert": server.cert, "resp-tls-key": other.key });
  expect((await node.exited).code).toBe(2);
  expect(node.lines.join("\n")).toMatch(/server\.pem, .*other\.key: .*key values mismatch/);
});
