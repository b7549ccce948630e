/**
 * Who `crema` says it is: a name from --user or CREMA_USER, and a password from the environment or a file. No flag takes a password, because
 * everybody on a machine sees the flags of its programs.
 */
import { readFileSync } from "node:fs";
import { passwordsIn } from "../../src/foundation/encoding/credential-lines.ts";
import { binaryFromText } from "../../src/storage/shard-codec/binary-text.ts";
import { CommandFailed } from "../command-failed.ts";
import { AnswerRefused } from "./answer-refused.ts";
import { passwordOfSecret } from "./secret-password.ts";

/** Where credentials come from. */
type Environment = Readonly<Record<string, string | undefined>>;

export const HOW_TO_GIVE =
  "Set CREMA_PASSWORD or CREMA_PASSWORD_FILE, or point CREMA_SECRET_FILE to the " +
  "cluster secret. Use --user or CREMA_USER for a user other than 'default'.";

export class Credentials {
  readonly #user: string | null;
  readonly #environment: Environment;
  #password: string | null | undefined;

  /** `user`: of the command line. */
  constructor(user: string | undefined, environment: Environment) {
    this.#user = user ?? (environment.CREMA_USER || null);
    this.#environment = environment;
  }

  /** The header that tells it; null: there is nothing to tell. Throws `CommandFailed` if the file cannot be read. */
  get authorization(): string | null {
    this.#password ??= this.#readPassword();
    if (this.#user === null && this.#password === null) return null;
    const pair = `${binaryFromText(this.#user ?? "default")}:${this.#password ?? ""}`;
    return `Basic ${Buffer.from(pair, "latin1").toString("base64")}`;
  }

  /** For AUTH on a Redis port, as binary strings. Throws like {@link authorization}. */
  get login(): { readonly user: string | null; readonly password: string | null } {
    this.#password ??= this.#readPassword();
    return { user: this.#user === null ? null : binaryFromText(this.#user), password: this.#password };
  }

  /** What to say when the node at `address` does not know who asks. */
  refusedBy(address: string): AnswerRefused {
    const user = this.#user ?? "default";
    const message =
      this.#password === null
        ? `${address} requires the password of user ${user}.\n${HOW_TO_GIVE}`
        : `${address} rejected user ${user} with the password in ${this.#source}.\n${HOW_TO_GIVE}`;
    return new AnswerRefused(message, { status: 401 });
  }

  get #source(): string {
    const { CREMA_PASSWORD, CREMA_PASSWORD_FILE } = this.#environment;
    if (!CREMA_PASSWORD?.trim() && !CREMA_PASSWORD_FILE) return "the cluster secret";
    return CREMA_PASSWORD?.trim() ? "CREMA_PASSWORD" : `${CREMA_PASSWORD_FILE} (CREMA_PASSWORD_FILE)`;
  }

  /** A binary string. */
  #readPassword(): string | null {
    const { CREMA_PASSWORD, CREMA_PASSWORD_FILE } = this.#environment;
    // Read as a node reads the same variables, to which every line of the file is a password.
    if (CREMA_PASSWORD?.trim()) return binaryFromText(CREMA_PASSWORD.trim());
    if (!CREMA_PASSWORD_FILE) return this.#user === null ? passwordOfSecret(this.#environment) : null;
    try {
      return passwordsIn(readFileSync(CREMA_PASSWORD_FILE))[0];
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      throw new CommandFailed(`CREMA_PASSWORD_FILE cannot be read: ${reason}`, { cause: error });
    }
  }
}

/** Says nothing about who asks. */
export const NO_CREDENTIALS = new Credentials(undefined, {});
