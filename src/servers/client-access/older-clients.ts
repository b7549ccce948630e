/** Tracks the connected clients, replicas and subscribers of releases that cannot follow a merge of shards. */
import { firstRelease, SINCE } from "../../foundation/base/cluster-version.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";

/** A client still counts for this long after its connection has closed, because a running client reconnects within this time. */
const RETURN_MS = 10_000;
const NAMED_MAX = 16;

export class OlderClients {
  readonly #clock: Pick<Clock, "nowMs">;
  readonly #channels = new Set<Channel>();
  #last: { readonly name: string; readonly closedAtMs: number } | null = null;

  constructor(clock: Pick<Clock, "nowMs">) {
    this.#clock = clock;
  }

  get names(): readonly string[] {
    const recent =
      this.#last !== null && this.#clock.nowMs() - this.#last.closedAtMs < RETURN_MS ? [this.#last.name] : [];
    return [...new Set([...Array.from(this.#channels, nameOf), ...recent])].slice(0, NAMED_MAX);
  }

  opened(channel: Channel): void {
    if (channel.terms.protocol < SINCE.shardMerges) this.#channels.add(channel);
  }

  closed(channel: Channel): void {
    if (this.#channels.delete(channel))
      this.#last = { name: nameOf(channel), closedAtMs: this.#clock.nowMs() };
  }
}

function nameOf({ terms, remoteHost }: Channel): string {
  return `a client of release ${firstRelease(terms.protocol)} at ${remoteHost}`;
}
