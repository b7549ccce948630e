/**
 * The secret of this node's cluster as it is now. It may change while the node runs.
 */
import { EventThrottle } from "../../../foundation/scheduler/event-throttle.ts";
import { KeyRing } from "./key-ring.ts";

export type SecretLog = (level: "info" | "warn", message: string) => void;

export class ClusterSecret {
  readonly strangers: Strangers;
  readonly #log: SecretLog;
  readonly #listeners = new Set<() => void>();
  #ring: KeyRing;
  /** Throws for a changed secret that this node must not use. */
  checkChange: (ring: KeyRing) => void = () => {};

  /** Throws `TypeError` if `text` is no secret. */
  constructor(text: Uint8Array | string, log: SecretLog) {
    this.#ring = KeyRing.parse(text);
    this.#log = log;
    this.strangers = new Strangers((message) => log("warn", message));
  }

  get ring(): KeyRing {
    return this.#ring;
  }

  /** `text` counts from now on. Throws if it is no secret or {@link checkChange} refuses it; then nothing changes. */
  change(text: Uint8Array | string): void {
    const ring = KeyRing.parse(text);
    this.checkChange(ring);
    this.#ring = ring;
    this.#log("info", `the secret has changed: ${describe(this.#ring)}`);
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` after each change, until the function that it returns is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }
}

/** Keys by their first digits: they lead back to nothing. */
function describe({ current, keys, opensPlain }: KeyRing): string {
  const names = keys.map(({ id }) => id.slice(0, 4)).join(", ");
  const sends =
    current === null ? "traffic is not encrypted" : `encrypting with key ${current.id.slice(0, 4)}`;
  return `${sends}; accepted: ${names}${opensPlain ? ", and unencrypted traffic" : ""}`;
}

/**
 * Says who was refused for want of the secret: a member that was given none or an old one is looked for by its operator. Anybody can knock,
 * so there is one line at a time.
 */
const PERIOD_MS = 10_000;

class Strangers {
  readonly #log: (message: string) => void;
  readonly #throttle = new EventThrottle(PERIOD_MS);
  #untold = 0;
  /** All, since the node started. */
  count = 0;

  constructor(log: (message: string) => void) {
    this.#log = log;
  }

  /** `host` was refused, `why` in words that follow "refused". */
  refused(host: string, why: string): void {
    this.count++;
    if (!this.#throttle.allow(performance.now())) {
      this.#untold++;
      return;
    }
    const others = this.#untold === 0 ? "" : `; ${this.#untold} more were refused since the last message`;
    this.#untold = 0;
    this.#log(`refused ${host}: ${why}${others}`);
  }
}
