/**
 * What a user may be allowed: one right for each command, and one for each subcommand, called `config|get`. Beside the commands of the Redis
 * door stand what the HTTP door and the `crema` program do with a node.
 */
import type { Category } from "../../foundation/base/categories.ts";
import { REDIS_COMMANDS } from "./redis-commands.ts";

/** One right, in lower case. */
export interface Right {
  readonly name: string;
  readonly categories: readonly Category[];
}

const ADMINISTRATION: readonly Category[] = Object.freeze(["admin", "slow", "dangerous"]);

/** What is no Redis command. */
export const CREMA_RIGHTS: readonly Right[] = Object.freeze([
  /** Reads what a node tells about itself: status, metrics, events, debug. */
  { name: "crema|status", categories: ADMINISTRATION },
  /** Orders a leave, a recovery, an upgrade, a rebalancing. */
  { name: "crema|manage", categories: ADMINISTRATION },
  { name: "crema|backup", categories: ADMINISTRATION },
  { name: "crema|restore", categories: ADMINISTRATION },
]);

/** All rights that there are, by name. */
export class Rights {
  readonly #byName = new Map<string, readonly Category[]>();
  /** Names of subcommands, by that of their command. */
  readonly #members = new Map<string, string[]>();

  /** `commands`: of the Redis door. */
  constructor(commands: readonly Right[]) {
    for (const { name, categories } of [...commands, ...CREMA_RIGHTS]) {
      this.#byName.set(name, categories);
      const family = name.split("|", 1)[0] as string;
      if (family === name) continue;
      const members = this.#members.get(family);
      if (members === undefined) this.#members.set(family, [name]);
      else members.push(name);
    }
  }

  get names(): readonly string[] {
    return [...this.#byName.keys()];
  }

  /** Whether `command` has subcommands, each with a right of its own. */
  isFamily(command: string): boolean {
    return this.#members.has(command);
  }

  /** Whether `name` is a right, or a command that only Redis has: rules may name it. */
  isKnown(name: string): boolean {
    return this.#byName.has(name) || this.#members.has(name) || REDIS_COMMANDS.has(name);
  }

  /** Whether `command` has subcommands, here or in Redis. */
  hasSubcommands(command: string): boolean {
    return this.isFamily(command) || [...REDIS_COMMANDS].some((name) => name.startsWith(`${command}|`));
  }

  /** `name`, and the rights of its subcommands. */
  covered(name: string): readonly string[] {
    return [name, ...(this.#members.get(name) ?? [])];
  }

  /** Names of all rights in `category`. */
  inCategory(category: Category): readonly string[] {
    return [...this.#byName].flatMap(([name, categories]) => (categories.includes(category) ? [name] : []));
  }
}
