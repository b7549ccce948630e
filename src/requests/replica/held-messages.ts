/** The messages of the entry that is being applied. Subscribers get them only once the whole entry has succeeded. */
import type { Message } from "../../foundation/base/message.ts";
import { detached } from "../../storage/store/flat-string.ts";

export class HeldMessages {
  readonly #messages: Message[] = [];

  get count(): number {
    return this.#messages.length;
  }

  /** Adds a message. Its strings are copied, because they may be slices that keep a much larger string of a script alive. */
  add({ kind, channel, text }: Message): void {
    this.#messages.push({ kind, channel: detached(channel), text: detached(text) });
  }

  /** Drops all but the first `count` messages. */
  rollBack(count: number): void {
    this.#messages.length = count;
  }

  take(): readonly Message[] {
    return this.#messages.splice(0);
  }
}
