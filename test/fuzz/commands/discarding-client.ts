/** Sends generated commands, which may fail, close their connection, or have a reply of any size. */
import { requestText } from "../../../src/execution/resp/request-text.ts";
import { CountingClient } from "../../bench/load/counting-client.ts";

/** The client closes the connection when a reply gets longer, as a real one would run out of memory. */
const REPLY_BYTES_MAX = 48 * 2 ** 20;

export class DiscardingClient {
  readonly #port: number;
  #client: CountingClient | null = null;

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends the commands as a pipeline. Resolves after the last reply, or when the connection has ended. */
  async send(commands: readonly (readonly string[])[]): Promise<void> {
    if (this.#client?.isClosed !== false)
      this.#client = new CountingClient(this.#port, Number.POSITIVE_INFINITY, REPLY_BYTES_MAX);
    const parts = [commands.map(requestText).join("")];
    await Promise.allSettled([this.#client.send({ parts, replies: commands.length })]);
  }

  close(): void {
    this.#client?.close();
  }
}
