/** Translates the changes of a shard into Redis' keyspace events, from the declarations of commands and log operations. */
import { assert } from "../../foundation/base/assert.ts";
import { type Change, FIELDS_EXPIRED } from "../../storage/shard/change.ts";
import { COMMON_EVENTS } from "../../storage/shard/effects/key-events.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import { LOG_OP_EVENTS } from "../../storage/shard/log-op-table.ts";

export class KeyEventNames {
  readonly #commands: ShardCommands;
  readonly #classLetters = new Map<string, string>();

  constructor(commands: ShardCommands) {
    this.#commands = commands;
    const ofCommands = commands.entries.flatMap(({ notifies }) => notifies);
    for (const { name, classLetter } of [...COMMON_EVENTS, ...LOG_OP_EVENTS, ...ofCommands]) {
      assert((this.#classLetters.get(name) ?? classLetter) === classLetter, "an event has one class", {
        name,
      });
      this.#classLetters.set(name, classLetter);
    }
  }

  /** The letter of the class of `event`; empty for an event that is not published. */
  classOf(event: string): string {
    return this.#classLetters.get(event) ?? "";
  }

  /** The events of a change, in order. FLUSHALL has none, nor has an update that an older release sends without an event. */
  eventsOf({ type, event }: Change): readonly string[] {
    if (type === "expire") return event === FIELDS_EXPIRED ? [event, "del"] : ["expired"];
    if (type === "evict") return ["evicted"];
    if (type === "clear") return [];
    if (event === undefined) return type === "put" ? ["set"] : type === "delete" ? ["del"] : [];
    // A change carries an event, or the name of its command as the client wrote it, which stands for the first event of that command.
    const name = this.#commands.find(event)?.notifies[0]?.name ?? event;
    // Removing the last member of a collection also deletes the key.
    return type === "delete" && name !== "" && this.classOf(name) !== "g" ? [name, "del"] : [name];
  }
}
