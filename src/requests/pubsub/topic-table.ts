/**
 * What can be listened to, with a value for each: who listens here, or how many listen elsewhere. Names are binary strings. Channels and shard
 * channels are two worlds; a pattern stands for all channels that it matches.
 */
import { Glob } from "../../foundation/base/glob.ts";

/** In the order in which the link protocol numbers them. */
export const TOPIC_KINDS = Object.freeze(["channel", "pattern", "shard-channel"] as const);

export type TopicKind = (typeof TOPIC_KINDS)[number];

/** What a message is sent to. */
export type ChannelKind = Exclude<TopicKind, "pattern">;

export interface Topic {
  readonly kind: TopicKind;
  readonly name: string;
}

export class TopicTable<Value> {
  readonly #values: Readonly<Record<TopicKind, Map<string, Value>>> = {
    channel: new Map(),
    pattern: new Map(),
    "shard-channel": new Map(),
  };
  /** Of each pattern. */
  readonly #globs = new Map<string, Glob>();

  get size(): number {
    return TOPIC_KINDS.reduce((sum, kind) => sum + this.#values[kind].size, 0);
  }

  get({ kind, name }: Topic): Value | undefined {
    return this.#values[kind].get(name);
  }

  set({ kind, name }: Topic, value: Value): void {
    this.#values[kind].set(name, value);
    if (kind === "pattern" && !this.#globs.has(name)) this.#globs.set(name, new Glob(name));
  }

  delete({ kind, name }: Topic): void {
    this.#values[kind].delete(name);
    if (kind === "pattern") this.#globs.delete(name);
  }

  names(kind: TopicKind): ReadonlyMap<string, Value> {
    return this.#values[kind];
  }

  /** Calls `visit` for the channel itself and then for every pattern that matches it, which is told, too. */
  forEachHearing(
    kind: ChannelKind,
    channel: string,
    visit: (value: Value, pattern: string | null) => void,
  ): void {
    const own = this.#values[kind].get(channel);
    if (own !== undefined) visit(own, null);
    if (kind !== "channel") return;
    for (const [pattern, glob] of this.#globs) {
      const value = this.#values.pattern.get(pattern);
      if (value !== undefined && glob.matches(channel)) visit(value, pattern);
    }
  }
}
