/**
 * The prefixes that share one subscription to each shard. Every node that serves such a subscription holds a copy of the set, and sends
 * only the changes that match it. A further watch therefore costs one frame for each node, whatever the number of shards.
 *
 * A link is ordered, and gets the whole set before a subscription that uses it. A source that takes over a shard therefore replays the
 * changes of all prefixes.
 */
import { RETRY_MS } from "../../foundation/base/backoff.ts";
import type { CremaError } from "../../foundation/base/errors.ts";
import type { Clock, Timer } from "../../foundation/ports/clock.ts";
import type { Channel } from "../../network/transport/channel.ts";
import { FRAME_WATCH } from "../../network/transport/format/frame-types.ts";
import { PrefixIndex } from "./prefix-index.ts";
import { OP_ADD_PREFIX, OP_CANCEL } from "./watch-frames.ts";

export interface PrefixListener {
  /** The prefix, as a binary string. */
  readonly prefix: string;
  /** Is called once, when every later change under the prefix will be delivered. */
  begin(): void;
  /** Is called if a node refuses the prefix. */
  fail(error: CremaError): void;
}

export interface PrefixSetDeps {
  readonly clock: Clock;
  /** Returns an id that no subscription or prefix of this process has. */
  nextId(): number;
  /** Returns the links that serve the shared subscriptions, or null while a shard has no starting point. */
  sources(): ReadonlySet<Channel> | null;
}

/** The ids of the prefixes in which the copy at the other end of a link may differ from the set. */
interface RemoteCopy {
  readonly unsent: Set<number>;
  readonly unconfirmed: Set<number>;
}

export class PrefixSet {
  readonly #deps: PrefixSetDeps;
  readonly #listeners = new Map<number, PrefixListener>();
  readonly #index = new PrefixIndex<number>();
  readonly #unstarted = new Set<number>();
  readonly #copies = new Map<Channel, RemoteCopy>();
  #isCheckDue = false;
  #resendTimer: Timer | null = null;

  constructor(deps: PrefixSetDeps) {
    this.#deps = deps;
  }

  matches(key: string): boolean {
    return this.#index.matches(key);
  }

  /** Adds a prefix, and returns a function that removes it. */
  add(listener: PrefixListener): () => void {
    const id = this.#deps.nextId();
    this.#listeners.set(id, listener);
    this.#index.add(listener.prefix, id);
    this.#unstarted.add(id);
    for (const copy of this.#copies.values()) copy.unconfirmed.add(id);
    this.#announce(id);
    this.checkStarts();
    return () => {
      this.#listeners.delete(id);
      this.#index.delete(listener.prefix, id);
      this.#unstarted.delete(id);
      for (const copy of this.#copies.values()) copy.unconfirmed.delete(id);
      this.#announce(id);
    };
  }

  /** Sends `channel` what its copy lacks. Returns false if the link is too full for all of it. */
  sendTo(channel: Channel): boolean {
    let copy = this.#copies.get(channel);
    if (copy === undefined) {
      copy = { unsent: new Set(this.#listeners.keys()), unconfirmed: new Set(this.#listeners.keys()) };
      this.#copies.set(channel, copy);
    }
    for (const id of copy.unsent) {
      const writer = channel.beginFrame(FRAME_WATCH);
      if (writer === null) {
        this.#resendLater();
        return false;
      }
      const prefix = this.#listeners.get(id)?.prefix;
      writer.u8(prefix === undefined ? OP_CANCEL : OP_ADD_PREFIX);
      writer.varint(id);
      if (prefix !== undefined) writer.latin1(prefix);
      channel.endFrame();
      copy.unsent.delete(id);
    }
    return true;
  }

  close(): void {
    this.#resendTimer?.cancel();
  }

  #resendLater(): void {
    this.#resendTimer ??= this.#deps.clock.setTimer(RETRY_MS.link, () => {
      this.#resendTimer = null;
      this.#flush();
    });
  }

  #flush(): void {
    for (const channel of this.#copies.keys()) this.sendTo(channel);
  }

  /** Handles the confirmation of the prefix `id`. */
  confirmed(channel: Channel, id: number): void {
    this.#copies.get(channel)?.unconfirmed.delete(id);
    this.checkStarts();
  }

  /** Handles the refusal of `id`, if that is a prefix. Without `error`, the node could not respond at the time, and is asked again. */
  refused(channel: Channel, id: number, error: CremaError | null): void {
    const listener = this.#listeners.get(id);
    if (listener === undefined) return;
    if (error !== null) {
      listener.fail(error);
      return;
    }
    this.#copies.get(channel)?.unsent.add(id);
    this.#resendLater();
  }

  channelClosed(channel: Channel): void {
    this.#copies.delete(channel);
  }

  /** Starts the prefixes that all sources have confirmed. With remote sources it runs once per turn, because it visits every shard. */
  checkStarts(): void {
    if (this.#unstarted.size === 0 || this.#isCheckDue) return;
    if (this.#copies.size === 0) {
      this.#startConfirmed();
      return;
    }
    this.#isCheckDue = true;
    this.#deps.clock.defer(() => {
      this.#isCheckDue = false;
      this.#startConfirmed();
    });
  }

  #startConfirmed(): void {
    const sources = this.#deps.sources();
    if (sources === null) return;
    const copies = [...sources].map((channel) => this.#copies.get(channel));
    for (const id of this.#unstarted) {
      if (copies.some((copy) => copy?.unconfirmed.has(id))) continue;
      this.#unstarted.delete(id);
      this.#listeners.get(id)?.begin();
    }
  }

  #announce(id: number): void {
    for (const copy of this.#copies.values()) copy.unsent.add(id);
    this.#flush();
  }
}
