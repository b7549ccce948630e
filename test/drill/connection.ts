/** A Redis connection that passes values as buffers, so that the load leaves the processors to the nodes. */
import { connect } from "node:net";
import { PipelinedClient } from "../support/resp-client.ts";

/** A RESP2 reply. An error reply and a lost connection are both an `Error`. */
export type Reply = Buffer | number | null | Error | Reply[];
/** A command and its arguments. Strings are ASCII. */
export type Request = readonly (string | Buffer)[];

/** The longest silence while requests are pending. A node's own timeouts are much shorter. */
const SILENCE_MS_MAX = 60_000;

export class Connection extends PipelinedClient<Reply> {
  constructor(port: number) {
    const socket = connect({ host: "127.0.0.1", port, noDelay: true, timeout: SILENCE_MS_MAX });
    socket.on("timeout", () => socket.destroy(new Error(`no reply for ${SILENCE_MS_MAX / 1_000} s`)));
    const [status, error] = [(text: string) => Buffer.from(text), (text: string) => new Error(text)];
    super(socket, { encoding: "latin1", keepsBytes: true, status, error, keepsPushes: false });
  }

  send(request: Request): Promise<Reply> {
    return this.sendAll(request).catch((error) => error);
  }
}
