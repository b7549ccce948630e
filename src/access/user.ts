/**
 * One user as Redis knows them: whether they may come in, with which password, and what they may do then. Connections keep the user that they
 * came as: a changed rule counts for them from the next request on.
 */
import type { KeyAccess } from "../base/categories.ts";
import { ChannelRules } from "./channel-rules.ts";
import { CommandRules } from "./command-rules.ts";
import { KeyRules } from "./key-rules.ts";
import { Passwords } from "./passwords.ts";
import type { Rights } from "./rights.ts";
import { RULE_ERRORS, type RuleError } from "./rule-error.ts";

/** Whoever gives no name. */
export const DEFAULT_USER = "default";

export class User {
  readonly name: string;
  /** Every command on every key and channel: nothing has to be asked. */
  isUnrestricted = false;
  readonly #rights: Rights;
  #isOn = false;
  /** Redis checks values that it restores unless told otherwise. Kept, for nothing is restored here. */
  #sanitizes = true;
  #passwords = new Passwords();
  #commands: CommandRules;
  #keys = new KeyRules();
  #channels = new ChannelRules();

  /** Off, without a password or any right. */
  constructor(name: string, rights: Rights) {
    this.name = name;
    this.#rights = rights;
    this.#commands = new CommandRules(rights);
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

  /**
   * Whether `command` may be run, in any case. `subcommand`: what follows it in the request; needed for commands that are families, like CONFIG,
   * and for the rights `crema|status`, `crema|manage`, `crema|backup` and `crema|restore`.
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

  /** `key`: a binary string, as all keys of the doors. */
  mayRead(key: string): boolean {
    return this.mayUse(key, "read");
  }

  /** `key`: a binary string. */
  mayWrite(key: string): boolean {
    return this.mayUse(key, "write");
  }

  /** Whether there is no key that this user may not read. */
  get mayReadAll(): boolean {
    return this.isUnrestricted || this.#keys.allowsReadingAll;
  }

  /** One rule has to allow all of `access`. */
  mayUse(key: string, access: KeyAccess): boolean {
    return this.isUnrestricted || this.#keys.allows(key, access);
  }

  /** Whether one rule allows `access` to every key that begins with `prefix`. */
  mayUsePrefix(prefix: string, access: KeyAccess): boolean {
    return this.#keys.allowsPrefix(prefix, access);
  }

  /** Whether this user may publish to the channel `name` and hear it; `isPattern`: all that it matches. */
  mayHear(name: string, isPattern: boolean): boolean {
    return this.isUnrestricted || this.#channels.allows(name, isPattern);
  }

  /** Whether `hash`, of a password, opens. Takes as long for a wrong one as for a right one. */
  accepts(hash: string): boolean {
    return this.#passwords.accept(hash) && this.#isOn;
  }

  /** Obeys one rule, as in ACL SETUSER. */
  apply(rule: string): RuleError | null {
    const error = this.#obey(rule);
    this.isUnrestricted = this.#commands.allowsAll && this.#keys.allowsAll && this.#channels.allowsAll;
    return error;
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
    this.#commands = model.#commands.copy();
    this.#keys = model.#keys.copy();
    this.#channels = model.#channels.copy();
    this.isUnrestricted = model.isUnrestricted;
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

  get commandRules(): string {
    return this.#commands.toString();
  }

  get keyRules(): string {
    return this.#keys.toString();
  }

  get channelRules(): string {
    return this.#channels.toString();
  }

  /** As ACL LIST shows it, and as it is saved. */
  toString(): string {
    const { channelRules } = this;
    return [
      `user ${this.name}`,
      ...this.flags,
      ...this.passwordHashes.map((hash) => `#${hash}`),
      this.keyRules,
      channelRules === "&*" ? "" : "resetchannels",
      channelRules,
      this.commandRules,
    ]
      .filter((part) => part !== "")
      .join(" ");
  }

  #obey(rule: string): RuleError | null {
    switch (rule.toLowerCase()) {
      case "":
      case "clearselectors":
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
      case "reset":
        this.become(new User(this.name, this.#rights));
        return null;
      default:
        return this.#obeySigned(rule);
    }
  }

  #obeySigned(rule: string): RuleError | null {
    switch (rule[0]) {
      case "+":
      case "-":
        return this.#commands.add(rule);
      case "~":
      case "%":
        return this.#keys.add(rule);
      case "&":
        return this.#channels.add(rule);
      case ">":
      case "<":
      case "#":
      case "!":
        return this.#passwords.add(rule);
      case "(":
        return RULE_ERRORS.selector;
      default:
        return RULE_ERRORS.syntax;
    }
  }
}
