/**
 * What the caller of a script may do, as text that travels in the log entry: every replica has to decide alike, whatever it knows of users.
 *
 * The lines are: key rules, forbidden commands, channel rules and, from cluster version 3 on, a JSON list of allowed `command|argument` pairs
 * of the forbidden commands. The fourth line also turns on the check of key patterns. From cluster version 6 on, a fifth line may hold a
 * JSON list with the same text for each selector.
 */
// @public

import type { KeyAccess } from "../../foundation/base/categories.ts";
import { ChannelRules } from "../access/channel-rules.ts";
import { KeyRules } from "../access/key-rules.ts";
import {
  type CheckedCommand,
  type PermissionCheck,
  type Permissions,
  preparePermissionCheck,
} from "../commands/permission-check.ts";

/** In front of the rights of a caller whose scripts may use DEBUG. */
const DEBUGGING = "debug\n";

export class ScriptRights implements Permissions {
  readonly text: string;
  readonly mayDebug: boolean;
  /** Nothing is forbidden. */
  readonly mayAll: boolean;
  readonly mayReadAll: boolean;
  readonly selectors: readonly ScriptRights[];
  readonly #forbidden: ReadonlySet<string>;
  readonly #exceptions: ReadonlySet<string>;
  readonly #keys = new KeyRules();
  readonly #channels = new ChannelRules();
  readonly #checks = new Map<CheckedCommand, PermissionCheck>();

  /** `text`: of {@link describeRights}; empty: everything is allowed. */
  constructor(text: string) {
    this.text = text;
    this.mayDebug = text.startsWith(DEBUGGING);
    const limits = this.mayDebug ? text.slice(DEBUGGING.length) : text;
    this.mayAll = limits === "";
    const [rules = "", forbidden = "", channels = "", exceptions, selectors = "[]"] = limits.split("\n");
    this.selectors = JSON.parse(selectors).map((selector: string) => new ScriptRights(selector));
    this.#forbidden = new Set(forbidden.split(" "));
    this.#exceptions = new Set<string>(exceptions === undefined ? [] : JSON.parse(exceptions));
    if (this.mayAll || rules === "~*") this.#keys.allowAll();
    else for (const rule of rules.split(" ")) if (rule !== "") this.#keys.add(rule);
    if (this.mayAll || channels === "&*") this.#channels.allowAll();
    else for (const rule of channels.split(" ")) if (rule !== "") this.#channels.add(rule);
    this.mayReadAll = exceptions === undefined || this.#keys.allowsReadingAll;
  }

  /** Returns the access check for `spec`. It is prepared at the first call, and serves all scripts that run with these rights. */
  checkOf(spec: CheckedCommand): PermissionCheck {
    let check = this.#checks.get(spec);
    if (check === undefined) {
      check = preparePermissionCheck(this, spec);
      this.#checks.set(spec, check);
    }
    return check;
  }

  mayRun(command: string, firstArgument?: string): boolean {
    if (!this.#forbidden.has(command)) return true;
    return firstArgument !== undefined && this.#exceptions.has(`${command}|${firstArgument.toLowerCase()}`);
  }

  mayUse(key: string, access: KeyAccess): boolean {
    return this.#keys.allows(key, access);
  }

  mayHear(channel: string, isPattern: boolean): boolean {
    return this.#channels.allows(channel, isPattern);
  }
}

/** The rules of a user, reduced to the commands that scripts know. */
export interface RightsDescription {
  /** As ACL LIST shows them. */
  readonly keyRules: string;
  readonly channelRules: string;
  readonly forbidden: readonly string[];
  /** `command|argument` pairs that are allowed although the command is forbidden. */
  readonly exceptions: readonly string[];
}

/** Encodes rights for {@link ScriptRights}. */
export function describeRights({ keyRules, forbidden, channelRules, exceptions }: RightsDescription): string {
  return `${keyRules}\n${forbidden.join(" ")}\n${channelRules}\n${JSON.stringify(exceptions)}`;
}

/** Adds `selectors` to `root`. All are results of {@link describeRights}. */
export function withSelectors(root: string, selectors: readonly string[]): string {
  return `${root}\n${JSON.stringify(selectors)}`;
}

/** `rights` of somebody whose scripts may use DEBUG as well. */
export function withDebug(rights: string): string {
  return DEBUGGING + rights;
}
