/** Ports for servers that must know each other's address before they start. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer } from "node:net";

/** Free for TCP and UDP now, below the range from which the system takes ports for outgoing connections. `span`: so are the ports that follow each. */
export async function freePorts(count: number, span = 1): Promise<readonly number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    const port = 12_000 + Math.floor(Math.random() * 18_000);
    if (ports.some((other) => Math.abs(other - port) < span)) continue;
    const free = await Promise.all(Array.from({ length: span }, (_, at) => isFree(port + at)));
    if (!free.includes(false)) ports.push(port);
  }
  return ports;
}

async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  const socket = createSocket("udp4");
  try {
    server.listen(port, "127.0.0.1");
    await once(server, "listening");
    socket.bind(port, "127.0.0.1");
    await once(socket, "listening");
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return false;
    throw error;
  } finally {
    server.close();
    socket.close();
  }
}
