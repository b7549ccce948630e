/** A TCP relay to a local port that breaks its connections on demand. */
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { onTestFinished } from "vitest";

export class CuttingRelay {
  url = "";
  /** Where new connections go. */
  serverPort = 0;
  /** Connections that were cut at an EXEC. */
  execCuts = 0;
  /** Every so many EXECs reach the server, but their replies are lost. 0: none. */
  losesEveryExec = 0;
  /** The next EXEC is withheld from the server until {@link release}, and its client is disconnected. */
  delaysNextExec = false;
  readonly #sockets = new Set<Socket>();
  #execs = 0;
  #delayed: { readonly server: Socket; readonly chunk: Buffer } | null = null;

  static async open(port: number): Promise<CuttingRelay> {
    const relay = new CuttingRelay();
    relay.serverPort = port;
    const listener = createServer((client) => relay.#relay(client, connect(relay.serverPort, "127.0.0.1")));
    await once(listener.listen(0, "127.0.0.1"), "listening");
    relay.url = `redis://127.0.0.1:${(listener.address() as AddressInfo).port}`;
    onTestFinished(() => {
      listener.close();
      relay.cut();
    });
    return relay;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Delivers the withheld EXEC, and returns the replies. */
  async release(): Promise<string> {
    if (this.#delayed === null) throw new Error("no EXEC was withheld");
    const { server, chunk } = this.#delayed;
    let replies = "";
    server.write(Buffer.concat([chunk, Buffer.from("PING\r\n")]));
    for await (const text of server) {
      replies += text;
      if (replies.endsWith("+PONG\r\n")) break;
    }
    return replies;
  }

  #relay(client: Socket, server: Socket): void {
    let isCut = false;
    for (const socket of [client, server]) {
      this.#sockets.add(socket.setNoDelay(true));
      socket.on("error", () => undefined).on("close", () => this.#sockets.delete(socket));
    }
    client.on("close", () => isCut || server.destroy());
    server.on("close", () => client.destroy()).pipe(client);
    client.on("data", (chunk: Buffer) => {
      const isExec = chunk.includes("$4\r\nEXEC\r\n");
      const isDelayed = isExec && this.delaysNextExec;
      isCut = isDelayed || (isExec && ++this.#execs % this.losesEveryExec === 0);
      if (!isDelayed) server.write(chunk);
      if (!isCut) return;
      this.execCuts++;
      server.unpipe(client);
      client.destroy();
      if (isDelayed) this.#delayed = { server, chunk };
      else server.resume();
      this.delaysNextExec &&= !isDelayed;
    });
  }
}
