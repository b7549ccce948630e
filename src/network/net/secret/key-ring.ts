/**
 * The secret of a cluster: one key a line. The first one is used for what this node says, all of them open what it hears. So keys are
 * changed while the cluster runs, and `plain` in a key's place leads a cluster from no secret to one.
 */
// @public
import { hkdfSync } from "node:crypto";
import { credentialLines } from "../../../foundation/encoding/credential-lines.ts";

/** What one line of the secret is good for. Nothing here leads back to the line, nor from one purpose to another. */
export interface ClusterKey {
  /** Names the key to others who have it. */
  readonly id: string;
  /** For AES-256-GCM. */
  readonly gossip: Buffer;
  /** Shared in advance by both ends of a TLS connection. */
  readonly link: Buffer;
  /** What clients say who know nothing of the secret. */
  readonly password: string;
  /** Where the keys of encrypted backups come from. */
  readonly backup: Buffer;
}

const KEY_BYTES = 32;
const KEYS_MAX = 16;
const PLAIN = "plain";
/** As `crema secret` and `openssl rand`, with -base64 or -hex, print it. */
const BASE64 = /^[\w+/-]{43}=?$/;
const HEX = /^[\da-f]{64}$/i;

export class KeyRing {
  /** For what this node says; null: it says it in the clear. */
  readonly current: ClusterKey | null;
  /** Whether it listens to what is not encrypted. */
  readonly opensPlain: boolean;
  readonly keys: readonly ClusterKey[];

  /** The first of `keys` counts; null among them is `plain`. */
  private constructor(keys: readonly (ClusterKey | null)[]) {
    this.current = keys[0] ?? null;
    this.opensPlain = keys.includes(null);
    this.keys = keys.filter((key) => key !== null);
  }

  /** Reads a secret as people save it. Throws `TypeError` that names the line, and never what it says. */
  static parse(content: Uint8Array | string): KeyRing {
    const keys = credentialLines(content).map(({ number, text }) => {
      const word = Buffer.from(text, "latin1").toString().replace(/#.*/s, "").trim();
      return word === PLAIN ? null : readKey(word, number);
    });
    if (keys.every((key) => key === null))
      throw new TypeError("a secret needs at least one key: generate one with 'crema secret'");
    if (keys.length > KEYS_MAX) throw new TypeError(`a secret may have at most ${KEYS_MAX} keys`);
    return new KeyRing(keys);
  }

  /** The key that others call `id`. */
  find(id: string): ClusterKey | undefined {
    return this.keys.find((key) => key.id === id);
  }
}

function readKey(word: string, line: number): ClusterKey {
  const form = HEX.test(word) ? "hex" : BASE64.test(word) ? "base64" : null;
  const bytes = Buffer.from(word, form ?? "hex");
  if (form === null || bytes.length !== KEY_BYTES)
    throw new TypeError(`line ${line} of the secret is not a valid key: generate one with 'crema secret'`);
  const derive = (purpose: string, length: number): Buffer =>
    Buffer.from(hkdfSync("sha256", bytes, "", `crema ${purpose}`, length));
  return Object.freeze({
    id: derive("key id", 8).toString("hex"),
    gossip: derive("gossip", KEY_BYTES),
    link: derive("link", KEY_BYTES),
    password: derive("client password", 24).toString("base64url"),
    backup: derive("backup", KEY_BYTES),
  });
}
