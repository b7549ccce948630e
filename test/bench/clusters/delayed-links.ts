/** Relays on loopback that delay TCP traffic, as the links between zones do. They need neither root nor support in the kernel. */
import { createSocket, type Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { freePorts } from "../../support/free-ports.ts";

const HOST = "127.0.0.1";
/** Timers have a resolution of a millisecond. The relay therefore blocks for at most this long, and polls its sockets in between. */
const POLL_MS = 0.1;
const NEVER_NOTIFIED = new Int32Array(new SharedArrayBuffer(4));

export class DelayedLinks {
  /** The delay in each direction. */
  delayMs = 0;
  readonly #inFlight: { readonly dueAtMs: number; readonly deliver: () => void }[] = [];
  readonly #listeners: { close(): void }[] = [];

  /** Opens a relay to the port `target`, and returns the relay's port. */
  async to(target: number): Promise<number> {
    const [port] = await freePorts(1);
    const server = createServer({ noDelay: true }, (near) => {
      const far = connect({ host: HOST, port: target, noDelay: true });
      this.#forward(near, far);
      this.#forward(far, near);
    });
    this.#listeners.push(server);
    await once(server.listen(port, HOST), "listening");
    this.#relayDatagrams(port, target);
    return port;
  }

  /** Stops listening. A relayed connection ends when either of its ends does. */
  close(): void {
    for (const listener of this.#listeners.splice(0)) listener.close();
  }

  /** Gossip uses UDP on the same port. No request waits for it, so it is not delayed. */
  #relayDatagrams(port: number, target: number): void {
    const bySender = new Map<number, UdpSocket>();
    const near = createSocket("udp4", (message, sender) => {
      let far = bySender.get(sender.port);
      if (far === undefined) {
        far = createSocket("udp4", (reply) => near.send(reply, sender.port, HOST)).bind(0, HOST);
        bySender.set(sender.port, far);
        this.#listeners.push(far);
      }
      far.send(message, target, HOST);
    });
    this.#listeners.push(near.bind(port, HOST));
  }

  #forward(from: Socket, to: Socket): void {
    from.on("data", (chunk) => this.#delay(() => to.write(chunk)));
    from.on("close", () => this.#delay(() => to.end()));
    from.on("error", () => to.destroy());
  }

  #delay(deliver: () => void): void {
    if (this.#inFlight.push({ dueAtMs: performance.now() + this.delayMs, deliver }) === 1)
      setImmediate(() => this.#deliverDue());
  }

  #deliverDue(): void {
    const queue = this.#inFlight;
    Atomics.wait(NEVER_NOTIFIED, 0, 0, Math.min(POLL_MS, queue[0].dueAtMs - performance.now()));
    while (queue.length > 0 && queue[0].dueAtMs <= performance.now()) queue.shift().deliver();
    if (queue.length > 0) setImmediate(() => this.#deliverDue());
  }
}
