/**
 * The passwords of one user, as SHA-256: what is kept, shown and saved opens nothing by itself. Whoever chooses a password that can be guessed
 * loses it with the file all the same, which is why `ACL GENPASS` offers random ones.
 */
import { createHash, timingSafeEqual } from "node:crypto";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";

/** The hash of `password`, a binary string, in lower-case hexadecimal. */
export function hashPassword(password: string): string {
  return createHash("sha256").update(password, "latin1").digest("hex");
}

/** In the beginning none opens. */
export class Passwords {
  #hashes: readonly string[] = [];
  /** Any password opens. */
  isOpen = false;

  /** Another one with the same passwords. */
  copy(): Passwords {
    const copy = new Passwords();
    copy.replace(this.#hashes, this.isOpen);
    return copy;
  }

  get hashes(): readonly string[] {
    return this.#hashes;
  }

  /** Whether one of the hashes is `hash`. Takes as long for a wrong one as for a right one. */
  accept(hash: string): boolean {
    const given = Buffer.from(hash, "latin1");
    let isRight = false;
    for (const each of this.#hashes) {
      if (timingSafeEqual(Buffer.from(each, "latin1"), given)) isRight = true;
    }
    return isRight || this.isOpen;
  }

  /** `isOpen`: any password passes, these among them. */
  replace(hashes: readonly string[], isOpen: boolean): void {
    if (!hashes.every(isHash))
      throw new RangeError("a password hash must be SHA-256 in lower-case hexadecimal");
    this.#hashes = [...new Set(hashes)];
    this.isOpen = isOpen;
  }

  /** Obeys one rule: `>` and `<` add and remove a password, `#` and `!` a hash. */
  add(rule: string): RuleError | null {
    const sign = rule[0];
    const word = rule.slice(1);
    const isPlain = sign === ">" || sign === "<";
    if (!isPlain && !isHash(word)) return RULE_ERRORS.badHash;
    const hash = isPlain ? hashPassword(word) : word;
    if (sign === "<" || sign === "!") {
      if (!this.#hashes.includes(hash)) return RULE_ERRORS.noSuchPassword;
      this.#hashes = this.#hashes.filter((each) => each !== hash);
    } else {
      this.replace([...this.#hashes, hash], false);
    }
    return null;
  }
}

/** Whether `word` can stand behind `#` in a rule. */
export function isHash(word: string): boolean {
  return /^[0-9a-f]{64}$/.test(word);
}
