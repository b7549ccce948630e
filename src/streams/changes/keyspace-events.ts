/**
 * Redis' keyspace notifications: what happens to keys, as messages to the channels `__keyspace@<database>__:<key>` and `__keyevent@<database>__:<event>`. Each node
 * tells its own clients, from the changes of all shards, and follows these only while somebody listens to such a channel.
 */

import { assert } from "../../foundation/base/assert.ts";
import { databaseOf, keyOf } from "../../foundation/base/databases.ts";
import { EVENT_CLASSES } from "../../foundation/config/keyspace-flags.ts";
import type { Listeners } from "../../requests/pubsub/listeners.ts";
import type { Topic } from "../../requests/pubsub/topic-table.ts";
import { type Change, FIELDS_EXPIRED } from "../../storage/shard/change.ts";
import { COMMON_EVENTS } from "../../storage/shard/effects/key-events.ts";
import type { ShardCommands } from "../../storage/shard/execution/command-table.ts";
import { LOG_OP_EVENTS } from "../../storage/shard/log-op-table.ts";
import type { ChangeApi, ChangeListener } from "./change-tap.ts";

const KEYSPACE = "__keyspace@";
const KEYEVENT = "__keyevent@";

export class KeyspaceEvents implements ChangeListener {
  readonly #listeners: Listeners;
  readonly #changes: ChangeApi;
  readonly #names: KeyEventNames;
  /** What somebody listens to and may be a channel of ours, by kind and name. */
  readonly #wanted = new Set<string>();
  #flags = "";
  #classes: ReadonlySet<string> = new Set();
  #follows = false;

  constructor(listeners: Listeners, changes: ChangeApi, commands: ShardCommands) {
    this.#names = new KeyEventNames(commands);
    this.#listeners = listeners;
    this.#changes = changes;
    listeners.observers.add((topic) => this.#topicChanged(topic));
  }

  /** In Redis' order. Empty: nothing is told. */
  get flags(): string {
    return this.#flags;
  }

  /** Takes `flags`, as `keyspaceFlags` answers them. */
  set flags(flags: string) {
    this.#flags = flags;
    this.#classes = new Set(flags.replace("A", EVENT_CLASSES));
    this.#arrange();
  }

  changed(change: Change): void {
    for (const event of this.#names.eventsOf(change)) this.noted(change.key, event);
  }

  noted(key: string, name: string): void {
    if (!this.#classes.has(this.#names.classOf(name))) return;
    const database = databaseOf(key);
    const told = keyOf(key);
    if (this.#classes.has("K"))
      this.#listeners.deliver({ kind: "channel", channel: `${KEYSPACE}${database}__:${told}`, text: name });
    if (this.#classes.has("E"))
      this.#listeners.deliver({ kind: "channel", channel: `${KEYEVENT}${database}__:${name}`, text: told });
  }

  missed(): void {
    this.#listeners.missed(this.#listeners.all().filter(mayBeOurs));
  }

  #topicChanged(topic: Topic): void {
    if (!mayBeOurs(topic)) return;
    const id = `${topic.kind} ${topic.name}`;
    if (this.#listeners.count(topic) > 0) this.#wanted.add(id);
    else this.#wanted.delete(id);
    this.#arrange();
  }

  #arrange(): void {
    const isOn = this.#classes.has("K") || this.#classes.has("E");
    const follows = isOn && this.#wanted.size > 0;
    if (follows === this.#follows) return;
    this.#follows = follows;
    if (follows) this.#changes.follow(this, () => {});
    else this.#changes.leave(this);
  }
}

/** Whether one of the channels above is `topic`, or is matched by it. */
function mayBeOurs({ kind, name }: Topic): boolean {
  if (kind === "shard-channel") return false;
  const fixed = kind === "pattern" ? (name.split(/[*?[\\]/, 1)[0] ?? "") : name;
  return [KEYSPACE, KEYEVENT].some(
    (channel) => fixed.startsWith(channel) || (kind === "pattern" && channel.startsWith(fixed)),
  );
}

/** Translates the changes of a shard into Redis' keyspace events, from the declarations of commands and log operations. */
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

  /** The events of a change, in order. FLUSHALL has none, nor has an update without an event. */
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
