/**
 * Feature test for links under a secret. They need TLS 1.3 with pre-shared keys, on a server socket that is made without a `tls.Server`.
 * A runtime that lacks this would fail every handshake and look like a peer with another secret, so one handshake is tried in memory first.
 */
import { randomBytes } from "node:crypto";
import { Duplex } from "node:stream";
import { connect, createSecureContext, TLSSocket, type TLSSocketOptions, type TlsOptions } from "node:tls";
import { KEYED_TLS, usedPreSharedKey } from "./keyed-links.ts";

/** A handshake that takes longer proves nothing: the process may have been busy. Links check their own handshakes in any case. */
const HANDSHAKE_MS_MAX = 5_000;

let isChecked = false;

/** Rejects with an `Error` that names the runtime when it cannot make links under a secret. */
export async function requirePreSharedKeys(): Promise<void> {
  if (isChecked) return;
  try {
    await handshake();
  } catch (cause) {
    throw new Error(
      `${runtimeName()} does not support TLS 1.3 with pre-shared keys (TLS-PSK), which a cluster secret needs: use Node.js`,
      { cause },
    );
  }
  isChecked = true;
}

async function handshake(): Promise<void> {
  const psk = randomBytes(32);
  const ends: readonly [Duplex, Duplex] = [pipeTo(() => ends[1]), pipeTo(() => ends[0])];
  const sockets: TLSSocket[] = [];
  let timer: NodeJS.Timeout | undefined;
  try {
    await new Promise<void>((resolve, reject) => {
      timer = setTimeout(resolve, HANDSHAKE_MS_MAX);
      const secureContext = createSecureContext(KEYED_TLS);
      const options: TLSSocketOptions & Pick<TlsOptions, "pskCallback"> = {
        isServer: true,
        secureContext,
        pskCallback: () => psk,
      };
      const server = new TLSSocket(ends[0], options).on("error", reject);
      sockets.push(server);
      const client = connect({
        socket: ends[1],
        secureContext,
        pskCallback: () => ({ psk, identity: "probe" }),
        checkServerIdentity: () => undefined,
      }).on("error", reject);
      sockets.push(client);
      // The client's view proves both ends. The server's needs a further write, which fake timers would hold back.
      client.once("secureConnect", () => {
        if (usedPreSharedKey(client)) resolve();
        else reject(new Error("the handshake did not use the key"));
      });
    });
  } finally {
    clearTimeout(timer);
    for (const socket of sockets) socket.destroy();
  }
}

/** Creates one end of a connection in memory. Data arrives in a later turn, as from a network. */
function pipeTo(other: () => Duplex): Duplex {
  return new Duplex({
    read() {},
    write(chunk: Buffer, _encoding, done) {
      setImmediate(() => other().push(chunk));
      done();
    },
  });
}

function runtimeName(): string {
  const { bun, deno, node } = process.versions;
  if (bun !== undefined) return `Bun ${bun}`;
  return deno === undefined ? `this build of Node.js ${node}` : `Deno ${deno}`;
}
