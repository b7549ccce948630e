/** A link opens only when this very handshake proved a current key or certificate. */
// @tier full-timing
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { type ConnectionOptions, connect, createServer, type TLSSocket } from "node:tls";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { CertifiedLinks } from "../../../../src/network/net/secret/certified-links.ts";
import { ClusterSecret } from "../../../../src/network/net/secret/cluster-secret.ts";
import { KeyRing } from "../../../../src/network/net/secret/key-ring.ts";
import { KeyedLinks } from "../../../../src/network/net/secret/keyed-links.ts";
import { requirePreSharedKeys } from "../../../../src/network/net/secret/psk-support.ts";
import type { SecureLinks } from "../../../../src/network/net/secret/secure-links.ts";
import { openStreams } from "../../../../src/network/net/streams.ts";
import type { Connection } from "../../../../src/network/transport/network.ts";
import { testFolder } from "../../../integration/durability/backup-process.ts";
import { Authority } from "../../../support/certificates.ts";
import { newKey } from "../../../support/secret-file.ts";

const secretOf = (text = newKey()) => new ClusterSecret(text, () => {});

async function certificateOf(name: string) {
  const authority = new Authority(await testFolder(), name);
  const { cert, key } = authority.sign(`${name}-node`);
  return { cert: readFileSync(cert), key: readFileSync(key), ca: readFileSync(authority.cert) };
}

type Certificate = Awaited<ReturnType<typeof certificateOf>>;

function certified(first: Certificate) {
  let current = first;
  let listener = () => {};
  const links = new CertifiedLinks(secretOf(), {
    current: () => current,
    onChange(added) {
      listener = added;
      return () => {};
    },
  });
  const renew = (next: Certificate) => {
    current = next;
    listener();
  };
  return { links, renew };
}

/** A node's listener, which records what it is given and answers each chunk. */
async function listen(security: SecureLinks) {
  const streams = await openStreams({ host: "127.0.0.1", port: 0, security });
  onTestFinished(() => streams.close());
  const received: string[] = [];
  const ends: Promise<unknown>[] = [];
  streams.onConnection = (connection: Connection) => {
    connection.onData = (bytes) => {
      received.push(Buffer.from(bytes).toString());
      connection.write(Buffer.from("answer"));
    };
    ends.push(new Promise((resolve) => (connection.onClose = resolve)));
  };
  return { streams, received, ends };
}

/** Dials with plain `tls`, sends `text`, and resolves when it is answered or refused. */
async function send(port: number, options: ConnectionOptions & { allowHalfOpen?: boolean }, text: string) {
  const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false, ...options });
  onTestFinished(() => void socket.destroy());
  const tickets: Buffer[] = [];
  socket.on("session", (ticket) => tickets.push(ticket)).on("error", () => {});
  socket.write(text);
  const isAnswered = await new Promise((resolve) =>
    socket.once("data", () => resolve(true)).once("close", () => resolve(false)),
  );
  return { socket, tickets, isAnswered };
}

function offering(text: string): ConnectionOptions {
  const { link, id } = KeyRing.parse(text).keys[0] ?? expect.unreachable();
  return { pskCallback: () => ({ psk: link, identity: id }) };
}

describe.each(["1", "0"])("with NODE_TLS_REJECT_UNAUTHORIZED=%s", (setting) => {
  it.each(["secret", "certificate"])("a node with a %s sends nothing to another TLS server", async (mode) => {
    vi.stubEnv("NODE_TLS_REJECT_UNAUTHORIZED", setting);
    onTestFinished(() => void vi.unstubAllEnvs());
    let heardBytes = 0;
    const server = createServer(await certificateOf("other"), (socket: TLSSocket) => {
      socket.on("data", ({ length }) => (heardBytes += length)).on("error", () => {});
      socket.write("planted");
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const links =
      mode === "secret" ? new KeyedLinks(secretOf()) : certified(await certificateOf("ours")).links;
    const { streams } = await listen(links);
    const connection = streams.connect(
      { host: "127.0.0.1", port: (server.address() as AddressInfo).port },
      20_000,
    );
    connection.write(Buffer.from("private"));
    const outcome = await new Promise((resolve) => {
      connection.onOpen = () => resolve("opened");
      connection.onData = () => resolve("read");
      connection.onClose = resolve;
    });
    connection.destroy();
    await once(server.close(), "close");
    expect([outcome, heardBytes]).toEqual([expect.any(Error), 0]);
  });
});

describe("a listener with a secret", () => {
  it("takes no ticket in place of a key, before or after a change of the secret", async () => {
    const [old, next] = [newKey(), newKey()];
    const secret = secretOf(old);
    const { streams, received } = await listen(new KeyedLinks(secret));
    const { port } = streams.local;
    const { tickets } = await send(port, offering(old), "with the key");
    for (const session of tickets) await send(port, { session }, "ticket before");
    secret.change(next);
    for (const session of tickets) await send(port, { session }, "ticket after");
    for (const session of tickets) await send(port, { session, ...offering(old) }, "ticket and old key");
    expect(received).toEqual(["with the key"]);
  });

  it("refuses the right key id with another key", async () => {
    const secret = secretOf();
    const { streams } = await listen(new KeyedLinks(secret));
    const pskCallback = () => ({ psk: Buffer.alloc(32), identity: secret.ring.current?.id ?? "" });
    expect((await send(streams.local.port, { pskCallback }, "guess")).isAnswered).toBe(false);
  });

  it("reads no more under a removed key from a peer that keeps its half open", async () => {
    const old = newKey();
    const secret = secretOf(old);
    const { streams, received, ends } = await listen(new KeyedLinks(secret));
    const { socket } = await send(streams.local.port, { ...offering(old), allowHalfOpen: true }, "before");
    secret.change(newKey());
    socket.write("after");
    await ends[0];
    expect(received).toEqual(["before"]);
  });
});

describe("a listener with a certificate", () => {
  it("wants a certificate of its authority in every handshake", async () => {
    const ours = await certificateOf("ours");
    const { streams, received } = await listen(certified(ours).links);
    const { port } = streams.local;
    const { tickets } = await send(port, ours, "ours");
    await send(port, await certificateOf("other"), "other authority");
    await send(port, {}, "none");
    for (const session of tickets) await send(port, { session }, "ticket");
    expect(received).toEqual(["ours"]);
  });

  it("closes links when its authority is replaced, and not when it stays", async () => {
    const [old, next] = [await certificateOf("old"), await certificateOf("next")];
    const { links, renew } = certified(old);
    const { streams, received, ends } = await listen(links);
    const { socket } = await send(streams.local.port, old, "first");
    renew({ ...next, ca: old.ca });
    socket.write("second");
    await once(socket, "data");
    renew(next);
    socket.write("third");
    await ends[0];
    expect(received).toEqual(["first", "second"]);
  });
});

it("this runtime passes the feature test for pre-shared keys", async () => {
  await expect(requirePreSharedKeys()).resolves.toBeUndefined();
});
