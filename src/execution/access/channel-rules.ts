/** Which channels a user may publish to and hear: glob patterns like `&news:*`. */
// @public
import { Glob } from "../../foundation/base/glob.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";
import { hasSpace } from "./rule-text.ts";

/** In the beginning no channel is allowed. */
export class ChannelRules {
  /** By the rule, as given. */
  #globs: ReadonlyMap<string, Glob> = new Map();
  allowsAll = false;

  /** Another one with the same rules. */
  copy(): ChannelRules {
    const copy = new ChannelRules();
    copy.#globs = this.#globs;
    copy.allowsAll = this.allowsAll;
    return copy;
  }

  /** `name`: a binary string. A pattern of channels has to be one that a rule names: what else it matches, nobody knows. */
  allows(name: string, isPattern: boolean): boolean {
    if (this.allowsAll) return true;
    if (isPattern) return this.#globs.has(`&${name}`);
    for (const glob of this.#globs.values()) if (glob.matches(name)) return true;
    return false;
  }

  allowAll(): void {
    this.#globs = new Map();
    this.allowsAll = true;
  }

  allowNone(): void {
    this.#globs = new Map();
    this.allowsAll = false;
  }

  /** Obeys one rule that begins with &. */
  add(rule: string): RuleError | null {
    if (this.allowsAll) return RULE_ERRORS.afterAllChannels;
    if (hasSpace(rule)) return RULE_ERRORS.syntax;
    if (!this.#globs.has(rule)) this.#globs = new Map([...this.#globs, [rule, new Glob(rule.slice(1))]]);
    return null;
  }

  /** As ACL GETUSER shows it. */
  toString(): string {
    return this.allowsAll ? "&*" : [...this.#globs.keys()].join(" ");
  }
}
