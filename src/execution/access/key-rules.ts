/** Which keys a user may touch: glob patterns like `~app:*`, or `%R~app:*` for reading alone. */
// @public
import type { KeyAccess } from "../../foundation/base/categories.ts";
import { Glob } from "../../foundation/base/glob.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";
import { hasSpace } from "./rule-text.ts";

interface KeyRule {
  readonly pattern: string;
  readonly glob: Glob;
  readonly reads: boolean;
  readonly writes: boolean;
}

/** In the beginning no key is allowed. */
export class KeyRules {
  #rules: readonly KeyRule[] = [];
  allowsAll = false;

  /** Another one with the same rules. */
  copy(): KeyRules {
    const copy = new KeyRules();
    copy.#rules = this.#rules;
    copy.allowsAll = this.allowsAll;
    return copy;
  }

  /** `key`: a binary string. */
  allows(key: string, access: KeyAccess): boolean {
    if (this.allowsAll) return true;
    return this.#rules.some((rule) => grants(rule, access) && rule.glob.matches(key));
  }

  /** Whether one rule allows every key that begins with `prefix`: its pattern matches `prefix` and ends in a wildcard star. */
  allowsPrefix(prefix: string, access: KeyAccess): boolean {
    // Only a wildcard matches a code unit that is no byte. An escaped star, or one in a class, does not.
    const covers = ({ pattern, glob }: KeyRule): boolean =>
      pattern.endsWith("*") && glob.matches(prefix) && glob.matches(`${prefix}\u0100`);
    return this.allowsAll || this.#rules.some((rule) => grants(rule, access) && covers(rule));
  }

  get allowsReadingAll(): boolean {
    return this.allowsAll || this.#rules.some(({ reads, pattern }) => reads && pattern === "*");
  }

  allowAll(): void {
    this.#rules = [];
    this.allowsAll = true;
  }

  allowNone(): void {
    this.#rules = [];
    this.allowsAll = false;
  }

  /** Obeys one rule that begins with ~ or %. */
  add(rule: string): RuleError | null {
    if (this.allowsAll) return RULE_ERRORS.afterAllKeys;
    const [whole, access = "RW", pattern = ""] = /^(?:%(R|W|RW|WR))?~(.*)$/is.exec(rule) ?? [];
    if (whole === undefined || hasSpace(pattern)) return RULE_ERRORS.syntax;
    const older = this.#rules.find((each) => each.pattern === pattern);
    const added: KeyRule = {
      pattern,
      glob: older?.glob ?? new Glob(pattern),
      reads: /r/i.test(access) || older?.reads === true,
      writes: /w/i.test(access) || older?.writes === true,
    };
    this.#rules =
      older === undefined
        ? [...this.#rules, added]
        : this.#rules.map((each) => (each === older ? added : each));
    return null;
  }

  /** As ACL LIST shows it. */
  toString(): string {
    // `%RW~*` is listed as `~*`, behind which no other pattern could be read back.
    const coversAll = this.#rules.some(({ pattern, reads, writes }) => pattern === "*" && reads && writes);
    return this.allowsAll || coversAll ? "~*" : this.#rules.map(textOf).join(" ");
  }
}

function grants(rule: KeyRule, access: KeyAccess): boolean {
  const reads = access === "read" || access === "read-write";
  const writes = access === "write" || access === "read-write";
  return (rule.reads || !reads) && (rule.writes || !writes);
}

function textOf({ pattern, reads, writes }: KeyRule): string {
  if (reads && writes) return `~${pattern}`;
  return `%${reads ? "R" : "W"}~${pattern}`;
}
