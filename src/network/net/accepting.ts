/**
 * Keeps a listener alive while the system has no descriptor or memory for a new connection. Node.js would try to accept it again at once and
 * for ever, and do nothing else; so the port is closed for a moment, each time for longer, and then opened again.
 */
// @public

import { type AddressInfo, type ListenOptions, Server } from "node:net";
import { BACKOFF, Backoff } from "../../foundation/base/backoff.ts";

const SHORTAGES: ReadonlySet<unknown> = new Set(["EMFILE", "ENFILE", "ENOMEM", "ENOBUFS", "EAGAIN"]);

/**
 * The connections that the kernel may queue before they are accepted. Linux lowers it to `net.core.somaxconn`. With Node.js' default of 511,
 * clients that all reconnect at once overflow the queue, and then wait for retransmissions or are reset.
 */
export const ACCEPT_BACKLOG = 65_535;

export class Accepting {
  readonly #server: Server;
  readonly #options: ListenOptions;
  readonly #log: (message: string) => void;
  readonly #backoff = new Backoff(BACKOFF.socket);
  #reason: string | undefined;
  #timer: NodeJS.Timeout | null = null;
  #ended = false;

  /** `server` listens already, at an address and a port. */
  constructor(server: Server, log: (message: string) => void) {
    const { address, port } = server.address() as AddressInfo;
    this.#server = server;
    // The address, not a name: looking that up needs descriptors, too.
    this.#options = { host: address, port, exclusive: true, backlog: ACCEPT_BACKLOG };
    this.#log = log;
    server.on("error", (error: NodeJS.ErrnoException) => this.#failed(error));
    server.on("connection", () => {
      this.#backoff.reset();
      this.#reason = undefined;
    });
  }

  /** Before the server is closed for good. */
  end(): void {
    this.#ended = true;
    if (this.#timer !== null) clearTimeout(this.#timer);
  }

  #failed(error: NodeJS.ErrnoException): void {
    const { port } = this.#options;
    if (this.#ended || this.#timer !== null) return;
    // One that could not listen again has to go on trying, whatever the reason: somebody else may have taken the port meanwhile.
    if (this.#server.listening && !SHORTAGES.has(error.code)) {
      this.#log(`the listener on port ${port} reported an error: ${error.message}`);
      return;
    }
    if (this.#reason !== error.code)
      this.#log(`port ${port} cannot accept connections; retrying: ${error.message}`);
    this.#reason = error.code;
    // Only the port: an HTTP server would close its idle connections, too.
    if (this.#server.listening) Server.prototype.close.call(this.#server);
    this.#timer = setTimeout(() => {
      this.#timer = null;
      this.#server.listen(this.#options);
    }, this.#backoff.next());
  }
}
