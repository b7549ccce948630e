/**
 * The secret of this node's cluster as it is now. It may change while the node runs.
 */
import { KeyRing } from "./key-ring.ts";
import { Strangers } from "./strangers.ts";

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
