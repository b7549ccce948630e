/** The receiving end of a connection of the TCP export. */
import type { Socket } from "node:net";
import { onTestFinished } from "vitest";
import { FrameSplitter, openFrame } from "../../../src/streams/changes/format/change-frame.ts";
import { waitUntil } from "../../integration/wait-until.ts";

export class Receiver {
  readonly socket: Socket;
  readonly messages = [];
  /** The kinds of the outer frames. */
  readonly kinds = new Set<number>();

  constructor(socket: Socket, request: object | string) {
    this.socket = socket;
    onTestFinished(() => void socket.destroy());
    const frames = new FrameSplitter();
    socket.on("error", () => {});
    socket.on("data", (chunk) => {
      for (const frame of frames.push(chunk)) {
        const { reader } = openFrame(frame);
        this.kinds.add(frame[9]);
        this.messages.push(JSON.parse(Buffer.from(reader.raw(reader.remaining)).toString()));
      }
    });
    socket.write(`${typeof request === "string" ? request : JSON.stringify(request)}\n`);
  }

  get keys(): string[] {
    return this.messages.flatMap(({ changes = [] }) => changes.flatMap(({ key }) => key ?? []));
  }

  get position(): string | undefined {
    return this.messages.findLast(({ position }) => position !== undefined)?.position;
  }

  untilKey(key: string) {
    return waitUntil(`${key} arrives`, 20_000, () => this.keys.includes(key));
  }

  untilConsistent() {
    return waitUntil("a consistent batch arrives", 20_000, () =>
      this.messages.some(({ consistent }) => consistent),
    );
  }

  error() {
    return waitUntil("an error arrives", 20_000, () => this.messages.at(-1)?.error ?? null);
  }
}
