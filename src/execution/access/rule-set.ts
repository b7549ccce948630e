/** Rules for commands, keys and channels that apply together: the root rules of a user, or one of its selectors. @see base/selectors.ts */
import type { KeyAccess } from "../../foundation/base/categories.ts";
import { ChannelRules } from "./channel-rules.ts";
import { CommandRules } from "./command-rules.ts";
import { KeyRules } from "./key-rules.ts";
import type { Rights } from "./rights.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";

export class RuleSet {
  /** Whether every command is allowed on every key and channel, so that no check is needed. */
  isUnrestricted = false;
  #commands: CommandRules;
  #keys = new KeyRules();
  #channels = new ChannelRules();

  /** A new set allows nothing. */
  constructor(rights: Rights) {
    this.#commands = new CommandRules(rights);
  }

  /**
   * Returns whether the rules allow `command`, ignoring its case. `subcommand` is the next word of the request. It is needed for commands
   * such as CONFIG, and for the rights `crema|status`, `crema|manage`, `crema|backup` and `crema|restore`.
   */
  mayRun(command: string, subcommand?: string): boolean {
    return this.isUnrestricted || this.#commands.allows(command, subcommand);
  }

  /** Whether `command`, in lower case, may be run with every subcommand and first argument. */
  mayRunWhole(command: string): boolean {
    return this.#commands.allowsWhole(command);
  }

  /** The allowed `command|subcommand` and `command|argument` pairs of `command`, in lower case. */
  allowedPartsOf(command: string): readonly string[] {
    return this.#commands.allowedPartsOf(command);
  }

  /** Returns whether the rules allow reading `key`, which is a binary string. */
  mayRead(key: string): boolean {
    return this.mayUse(key, "read");
  }

  /** Returns whether the rules allow writing `key`, which is a binary string. */
  mayWrite(key: string): boolean {
    return this.mayUse(key, "write");
  }

  /** Whether the rules allow reading every key. */
  get mayReadAll(): boolean {
    return this.isUnrestricted || this.#keys.allowsReadingAll;
  }

  /** Returns whether a single rule allows all of `access` to `key`. A read rule and a write rule do not add up. */
  mayUse(key: string, access: KeyAccess): boolean {
    return this.isUnrestricted || this.#keys.allows(key, access);
  }

  /** Whether one rule allows `access` to every key that begins with `prefix`. */
  mayUsePrefix(prefix: string, access: KeyAccess): boolean {
    return this.#keys.allowsPrefix(prefix, access);
  }

  /** Returns whether the rules allow publishing and subscribing to the channel `name`. With `isPattern`, `name` is a pattern of PSUBSCRIBE. */
  mayHear(name: string, isPattern: boolean): boolean {
    return this.isUnrestricted || this.#channels.allows(name, isPattern);
  }

  get commandRules(): string {
    return this.#commands.toString();
  }

  get keyRules(): string {
    return this.#keys.toString();
  }

  get channelRules(): string {
    return this.#channels.toString();
  }

  /** Applies one rule, as in ACL SETUSER. */
  apply(rule: string): RuleError | null {
    const error = this.#applyKeyword(rule);
    this.isUnrestricted = this.#commands.allowsAll && this.#keys.allowsAll && this.#channels.allowsAll;
    return error;
  }

  /** The rules as ACL LIST shows them. */
  toString(): string {
    const { keyRules, channelRules, commandRules } = this;
    return [keyRules, channelRules === "&*" ? "" : "resetchannels", channelRules, commandRules]
      .filter((part) => part !== "")
      .join(" ");
  }

  protected copyRulesOf(model: RuleSet): void {
    this.#commands = model.#commands.copy();
    this.#keys = model.#keys.copy();
    this.#channels = model.#channels.copy();
    this.isUnrestricted = model.isUnrestricted;
  }

  #applyKeyword(rule: string): RuleError | null {
    switch (rule.toLowerCase()) {
      case "allkeys":
      case "~*":
        this.#keys.allowAll();
        return null;
      case "resetkeys":
        this.#keys.allowNone();
        return null;
      case "allchannels":
      case "&*":
        this.#channels.allowAll();
        return null;
      case "resetchannels":
        this.#channels.allowNone();
        return null;
      case "allcommands":
        this.#commands.allowAll();
        return null;
      case "nocommands":
        this.#commands.allowNone();
        return null;
      // Valkey limits a user to some databases. Here every user has all.
      case "alldbs":
        return null;
      case "resetdbs":
        return RULE_ERRORS.databases;
      default:
        return /^db=/i.test(rule) ? RULE_ERRORS.databases : this.#applySigned(rule);
    }
  }

  #applySigned(rule: string): RuleError | null {
    switch (rule[0]) {
      case "+":
      case "-":
        return this.#commands.add(rule);
      case "~":
      case "%":
        return this.#keys.add(rule);
      case "&":
        return this.#channels.add(rule);
      default:
        return RULE_ERRORS.syntax;
    }
  }
}
