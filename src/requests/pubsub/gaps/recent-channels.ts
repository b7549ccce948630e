/** The latest plain message of each recently used channel, within bounded memory. */
import type { Message } from "../../../foundation/base/message.ts";

/** The memory of one generation of channels, and of one channel besides its name. */
const GENERATION_BYTES_MAX = 512 * 1024;
const CHANNEL_BYTES = 100;

export type ChannelName = Omit<Message, "text">;

export interface Publication {
  /** The number of the message among those of its sender. */
  sequence: number;
  /** Monotonic time. */
  atMs: number;
}

export class RecentChannels {
  /** No message of a channel that is not listed any more is later than this. null: all channels are listed. */
  forgotten: Publication | null = null;
  #young = new Map<string, Publication>();
  #old = new Map<string, Publication>();
  #youngBytes = 0;
  #endOfOld: Publication | null = null;

  note(name: ChannelName, sequence: number, atMs: number): void {
    const key = keyOf(name);
    const known = this.#young.get(key);
    if (known !== undefined) {
      known.sequence = sequence;
      known.atMs = atMs;
      return;
    }
    this.#old.delete(key);
    this.#young.set(key, { sequence, atMs });
    this.#youngBytes += key.length + CHANNEL_BYTES;
    if (this.#youngBytes <= GENERATION_BYTES_MAX) return;
    if (this.#old.size > 0) this.forgotten = this.#endOfOld;
    this.#old = this.#young;
    this.#endOfOld = { sequence, atMs };
    this.#young = new Map();
    this.#youngBytes = 0;
  }

  latestOf(name: ChannelName): Publication | undefined {
    return this.#young.get(keyOf(name)) ?? this.#old.get(keyOf(name));
  }

  all(): readonly (ChannelName & Publication)[] {
    return [...this.#old, ...this.#young].map(([key, latest]) => ({
      kind: key.startsWith("c") ? "channel" : "shard-channel",
      channel: key.slice(1),
      ...latest,
    }));
  }
}

/** The key is a new string, so it does not keep the request alive from which the name was sliced. */
function keyOf({ kind, channel }: ChannelName): string {
  return (kind === "channel" ? "c" : "s") + channel;
}
