/**
 * One user as Redis knows them: whether they may come in, with which password, and what they may do then. Connections keep the user that they
 * came as: a changed rule counts for them from the next request on.
 */
import { Passwords } from "./passwords.ts";
import type { Rights } from "./rights.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";
import { RuleSet } from "./rule-set.ts";

/** Whoever gives no name. */
export const DEFAULT_USER = "default";

/** The inherited checks answer for the root rules. `someRules` also asks the selectors. */
export class User extends RuleSet {
  readonly name: string;
  readonly #rights: Rights;
  #isOn = false;
  /** Redis checks values that it restores unless told otherwise. Kept, for nothing is restored here. */
  #sanitizes = true;
  #passwords = new Passwords();
  #selectors: readonly RuleSet[] = [];

  /** Off, without a password or any right. */
  constructor(name: string, rights: Rights) {
    super(rights);
    this.name = name;
    this.#rights = rights;
  }

  /** A selector never changes after it has been added. */
  get selectors(): readonly RuleSet[] {
    return this.#selectors;
  }

  /** Whether somebody may come in as this user. Who is in already stays. */
  get isOn(): boolean {
    return this.#isOn;
  }

  /** Whether this user needs no password. */
  get isOpen(): boolean {
    return this.#isOn && this.#passwords.isOpen;
  }

  /** In hexadecimal; nothing that opens anything by itself. */
  get passwordHashes(): readonly string[] {
    return this.#passwords.hashes;
  }

  /** Whether `hash`, of a password, opens. Takes as long for a wrong one as for a right one. */
  accepts(hash: string): boolean {
    return this.#passwords.accept(hash) && this.#isOn;
  }

  /** Another one with the same rules. */
  copy(): User {
    const copy = new User(this.name, this.#rights);
    copy.become(this);
    return copy;
  }

  /** Takes the rules of `model`, who is not used any more. */
  become(model: User): void {
    this.#isOn = model.#isOn;
    this.#sanitizes = model.#sanitizes;
    this.#passwords = model.#passwords.copy();
    this.#selectors = model.#selectors;
    this.copyRulesOf(model);
  }

  /** `isOpen`: no password is needed, and any is taken. */
  setPasswords(hashes: readonly string[], isOpen: boolean): void {
    this.#passwords.replace(hashes, isOpen);
  }

  /** Whether both have the same rules, in the same words. */
  equals(other: User): boolean {
    return this.toString() === other.toString();
  }

  get flags(): readonly string[] {
    return [
      this.#isOn ? "on" : "off",
      ...(this.#passwords.isOpen ? ["nopass"] : []),
      this.#sanitizes ? "sanitize-payload" : "skip-sanitize-payload",
    ];
  }

  /** As ACL LIST shows it, and as it is saved. */
  override toString(): string {
    return [
      `user ${this.name}`,
      ...this.flags,
      ...this.passwordHashes.map((hash) => `#${hash}`),
      super.toString(),
      ...this.#selectors.map((selector) => `(${selector})`),
    ].join(" ");
  }

  /** Obeys one rule, as in ACL SETUSER. A selector is one rule, with its parentheses. */
  override apply(rule: string): RuleError | null {
    switch (rule.toLowerCase()) {
      case "":
        return null;
      case "clearselectors":
        this.#selectors = [];
        return null;
      case "on":
      case "off":
        this.#isOn = rule.toLowerCase() === "on";
        return null;
      case "nopass":
      case "resetpass":
        this.#passwords.replace([], rule.toLowerCase() === "nopass");
        return null;
      case "sanitize-payload":
      case "skip-sanitize-payload":
        this.#sanitizes = rule.toLowerCase() === "sanitize-payload";
        return null;
      case "reset":
        this.become(new User(this.name, this.#rights));
        return null;
      default:
        return this.#obeySigned(rule);
    }
  }

  #obeySigned(rule: string): RuleError | null {
    switch (rule[0]) {
      case ">":
      case "<":
      case "#":
      case "!":
        return this.#passwords.add(rule);
      case "(":
        return this.#addSelector(rule);
      default:
        return super.apply(rule);
    }
  }

  #addSelector(text: string): RuleError | null {
    if (!text.endsWith(")")) return RULE_ERRORS.unmatched;
    const selector = new RuleSet(this.#rights);
    for (const rule of text.slice(1, -1).match(/[^ \t-\r]+/g) ?? []) {
      // When the stored user is read again, such a rule would end the selector, and those behind it would become root rules.
      const error = rule.endsWith(")") ? RULE_ERRORS.syntax : selector.apply(rule);
      if (error !== null) return error;
    }
    this.#selectors = [...this.#selectors, selector];
    return null;
  }
}
