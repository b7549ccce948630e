/**
 * Which commands a user may run: rules like `+get`, `-@dangerous` or `+config|get`, obeyed in the order in which they were given.
 */

import { type Category, findCategory } from "../../foundation/base/categories.ts";
import { isForeign } from "./foreign-rules.ts";
import type { Rights } from "./rights.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";
import { survivesSaving } from "./stored-rules.ts";

export class CommandRules {
  readonly #rights: Rights;
  #allowed = new Set<string>();
  /** `select|0`: a command that is only allowed with this first argument. */
  #firstArguments = new Set<string>();
  /** Rules that count beside the base, as ACL LIST shows them. */
  #rules: readonly string[] = [];
  /** Whether rules begin with all commands, or with none. */
  #beginsWithAll = false;
  /** Every command may be run, with whatever arguments. */
  allowsAll = false;

  /** Nothing is allowed. */
  constructor(rights: Rights) {
    this.#rights = rights;
  }

  /** Another one with the same rules. */
  copy(): CommandRules {
    const copy = new CommandRules(this.#rights);
    copy.#allowed = new Set(this.#allowed);
    copy.#firstArguments = new Set(this.#firstArguments);
    copy.#rules = this.#rules;
    copy.#beginsWithAll = this.#beginsWithAll;
    copy.allowsAll = this.allowsAll;
    return copy;
  }

  /** `subcommand`: of a family, that of the request; of another command its first argument. In any case. */
  allows(command: string, subcommand?: string): boolean {
    if (this.allowsAll) return true;
    const name = command.toLowerCase();
    const isFamily = this.#rights.isFamily(name);
    // Most requests end here, without a new text.
    if (subcommand === undefined || (!isFamily && this.#allowed.has(name))) return this.#allowed.has(name);
    const whole = `${name}|${subcommand.toLowerCase()}`;
    return isFamily ? this.#allowed.has(whole) : this.#firstArguments.has(whole);
  }

  /** Whether `command`, in lower case, is allowed with every subcommand and first argument. */
  allowsWhole(command: string): boolean {
    return this.allowsAll || this.#rights.covered(command).every((name) => this.#allowed.has(name));
  }

  /** The allowed `command|subcommand` and `command|argument` pairs of `command`, in lower case. */
  allowedPartsOf(command: string): readonly string[] {
    if (!this.#rights.isFamily(command))
      return [...this.#firstArguments].filter((name) => name.startsWith(`${command}|`));
    return this.#rights.covered(command).filter((name) => name !== command && this.#allowed.has(name));
  }

  allowAll(): void {
    this.#begin(true);
    for (const name of this.#rights.names) this.#allowed.add(name);
  }

  allowNone(): void {
    this.#begin(false);
  }

  /** Obeys one rule that begins with + or -. */
  add(rule: string): RuleError | null {
    const isAllowed = rule.startsWith("+");
    const name = rule.slice(1).replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
    if (name === "@all") {
      if (isAllowed) this.allowAll();
      else this.allowNone();
      return null;
    }
    if (isForeign(name) && !this.#rights.isKnown(name)) return null;
    if (name.startsWith("@")) {
      const category = findCategory(name.slice(1));
      if (category === undefined) return RULE_ERRORS.unknown;
      this.#setCategory(category, isAllowed);
    } else if (this.#rights.isKnown(name)) {
      this.#set(this.#rights.covered(name), isAllowed);
    } else {
      const error = isAllowed ? this.#allowFirstArgument(name) : RULE_ERRORS.unknown;
      if (error !== null) return error;
    }
    this.#note(isAllowed, name);
    return null;
  }

  /** As ACL LIST shows it. */
  toString(): string {
    return [this.#beginsWithAll ? "+@all" : "-@all", ...this.#rules].join(" ");
  }

  #begin(withAll: boolean): void {
    this.#beginsWithAll = withAll;
    this.allowsAll = withAll;
    this.#allowed.clear();
    this.#firstArguments.clear();
    this.#rules = [];
  }

  #setCategory(category: Category, isAllowed: boolean): void {
    this.#set(this.#rights.inCategory(category), isAllowed);
  }

  #set(names: readonly string[], isAllowed: boolean): void {
    for (const name of names) {
      if (isAllowed) {
        this.#allowed.add(name);
        continue;
      }
      this.#allowed.delete(name);
      this.allowsAll = false;
    }
    for (const each of this.#firstArguments) {
      if (names.includes(each.split("|", 1)[0] as string)) this.#firstArguments.delete(each);
    }
  }

  /** `name`: `command|argument`, of a command without subcommands. */
  #allowFirstArgument(name: string): RuleError | null {
    const cut = name.lastIndexOf("|");
    const command = name.slice(0, Math.max(0, cut));
    if (!this.#rights.isKnown(command)) return RULE_ERRORS.unknown;
    if (command.includes("|")) return RULE_ERRORS.firstArgument;
    if (cut === name.length - 1) return RULE_ERRORS.syntax;
    if (this.#rights.hasSubcommands(command)) return RULE_ERRORS.unknown;
    // Users are stored as lines of text, in which such an argument would become other rules.
    if (!survivesSaving(name)) return RULE_ERRORS.syntax;
    // Stored users and the rights of scripts compare arguments in Latin-1 lower case.
    this.#firstArguments.add(name.toLowerCase());
    return null;
  }

  /** A new rule takes the place of older ones about the same. */
  #note(isAllowed: boolean, name: string): void {
    const others = this.#rules.filter((rule) => rule.slice(1) !== name && !rule.startsWith(`${name}|`, 1));
    this.#rules = [...others, `${isAllowed ? "+" : "-"}${name}`];
  }
}
