/**
 * Ports for servers that must know each other's address before they start. Any other server should listen on port 0.
 *
 * A port cannot stay bound until its server starts, so each has a lock: the UDP port {@link COUNT} above it, which this process
 * holds until it exits. No other call, in any process, then returns that port, not even while its server is down for a restart.
 * Both ranges lie below the one from which the system assigns ports. The lock is not a TCP port, because Redis Cluster needs that
 * one for its bus.
 */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

const HOST = "127.0.0.1";
const FIRST = 12_000;
const COUNT = 10_000;

/** Reserves `count` ports that are free for TCP and UDP. Each begins a run of `span` reserved ports. */
export async function freePorts(count: number, span = 1): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let attempts = 0; ports.length < count; attempts++) {
    if (attempts === COUNT) throw new Error(`too few free ports from ${FIRST} to ${FIRST + COUNT - 1}`);
    const port = FIRST + Math.floor(Math.random() * (COUNT - span));
    const reserved = await Promise.all(Array.from({ length: span }, (_, at) => reservePort(port + at)));
    if (!reserved.includes(false)) ports.push(port);
  }
  return ports;
}

/** Takes the lock of `port`. Returns false if the port is reserved or in use. */
export async function reservePort(port: number): Promise<boolean> {
  const lock = createSocket("udp4").unref();
  const server = createServer();
  const socket = createSocket("udp4");
  try {
    // The lock comes first, because probing a reserved port could make the start of its server fail.
    await once(lock.bind(port + COUNT, HOST), "listening");
    await once(server.listen(port, HOST), "listening");
    await once(socket.bind(port, HOST), "listening");
    return true;
  } catch (error) {
    lock.close();
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return false;
    throw error;
  } finally {
    await Promise.all([once(server.close(), "close"), once(socket.close(), "close")]);
  }
}
