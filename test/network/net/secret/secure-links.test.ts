import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { connect as connectTls } from "node:tls";
import { describe, expect, it, onTestFinished } from "vitest";
import { ClusterSecret } from "../../../../src/network/net/secret/cluster-secret.ts";
import { KeyedLinks } from "../../../../src/network/net/secret/keyed-links.ts";
import { openStreams } from "../../../../src/network/net/streams.ts";
import type { Connection } from "../../../../src/network/transport/network.ts";

const newKey = (): string => randomBytes(32).toString("base64url");

/** One end, with a secret or without one. */
async function member(text: string | null) {
  const log: string[] = [];
  const write = (line: string): number => log.push(line);
  const secret = text === null ? null : new ClusterSecret(text, (_level, line) => write(line));
  const security = secret === null ? {} : { security: new KeyedLinks(secret) };
  const streams = await openStreams({ host: "127.0.0.1", port: 0, log: write, ...security });
  onTestFinished(() => streams.close());
  return { streams, log, change: (next: string) => secret?.change(next) };
}

type End = Awaited<ReturnType<typeof member>>;

/** What became of a dial: both ends, or the reason. */
async function dial(from: End, to: End): Promise<{ near: Connection; far: Connection }> {
  const accepted = new Promise<Connection>((resolve) => {
    to.streams.onConnection = resolve;
  });
  const near = from.streams.connect(to.streams.local, 5_000);
  await new Promise<void>((resolve, reject) => {
    near.onOpen = resolve;
    near.onClose = reject;
  });
  return { near, far: await accepted };
}

function received(connection: Connection, bytes: number): Promise<Buffer> {
  return new Promise((resolve) => {
    const parts: Buffer[] = [];
    connection.onData = (part) => {
      parts.push(Buffer.from(part));
      const all = Buffer.concat(parts);
      if (all.length >= bytes) resolve(all);
    };
  });
}

const closed = (connection: Connection): Promise<unknown> =>
  new Promise((resolve) => {
    connection.onClose = resolve;
  });

describe("a link under a secret", () => {
  it("carries everything both ways, also from buffers that are used again", async () => {
    const key = newKey();
    const { near, far } = await dial(await member(key), await member(`${newKey()}\n${key}`));
    const buffer = Buffer.alloc(100_000);
    const there = received(far, 50 * buffer.length);
    let lent = 0;
    for (let n = 0; n < 50; n++) {
      const bytes = lent === n ? buffer : Buffer.alloc(buffer.length);
      bytes.fill(n);
      if (near.write(bytes)) lent = n + 1;
    }
    const all = await there;
    for (let n = 0; n < 50; n++)
      expect(all.subarray(n * buffer.length, (n + 1) * buffer.length).every((byte) => byte === n)).toBe(true);
    const back = received(near, 5);
    far.write(Buffer.from("hello"));
    expect((await back).toString()).toBe("hello");
    near.end();
    expect(await closed(far)).toBe(null);
  });

  it("is refused for want of the secret, and both sides say so", async () => {
    const [ours, theirs] = [await member(newKey()), await member(newKey())];
    await expect(dial(theirs, ours)).rejects.toThrow("a different secret or none");
    expect(ours.log).toEqual(["refused 127.0.0.1: it has a different secret"]);
  });

  it("does not blame the secret for a peer that stays silent", async () => {
    const silent = createServer((socket) => socket.resume());
    await once(silent.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void silent.close());
    const { port } = silent.address() as AddressInfo;
    const { streams } = await member(newKey());
    expect(String(await closed(streams.connect({ host: "127.0.0.1", port }, 200)))).toContain("ETIMEDOUT");
  });

  it("does not blame the secret for another version of TLS", async () => {
    const { streams, log } = await member(newKey());
    streams.onConnection = () => {};
    await once(connectTls({ ...streams.local, maxVersion: "TLSv1.2" }), "error");
    await expect.poll(() => log).toEqual([expect.stringContaining("the TLS handshake failed")]);
  });

  it("is refused by who has no secret, and both sides say so", async () => {
    const [ours, open] = [await member(newKey()), await member(null)];
    await expect(dial(ours, open)).rejects.toThrow("a different secret or none");
    expect(open.log).toEqual([expect.stringContaining("this node has none (--secret-file)")]);
  });

  it("tells the rooms above of a stranger who does not encrypt", async () => {
    const ours = await member(newKey());
    const { near, far } = await dial(await member(null), ours);
    near.write(Buffer.from("\0\0\0\x01a"));
    await received(far, 5);
    expect(far.lacksSecret).toBe(true);
    expect(ours.log).toEqual([expect.stringContaining("needs the cluster secret")]);
  });

  it("ends when its key is no longer accepted, and begins again with the next one", async () => {
    const [old, next] = [newKey(), newKey()];
    const [one, other] = [await member(`${old}\n${next}`), await member(`${old}\n${next}`)];
    const { near } = await dial(one, other);
    const end = closed(near);
    one.change(`${next}\n${old}`);
    other.change(next);
    expect(await end).toBe(null);
    await dial(one, other);
    one.change(old);
    await expect(dial(one, other)).rejects.toThrow("different secret");
  });

  it("does not wait for ever for somebody who says nothing, or half a greeting", async () => {
    const ours = await member(newKey());
    for (const start of ["", "\x16\x03\x01"]) {
      const accepted = new Promise<Connection>((resolve) => {
        ours.streams.onConnection = resolve;
      });
      const socket = connect(ours.streams.local.port, "127.0.0.1");
      socket.on("error", () => {});
      socket.write(start);
      const far = await accepted;
      const end = closed(far);
      if (start !== "") await new Promise((resolve) => setImmediate(resolve));
      far.destroy();
      await end;
      socket.destroy();
    }
  });
});
