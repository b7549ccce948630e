/** How long requests of each command took, for LATENCY HISTOGRAM: counts by powers of two. */
import type { CommandContext } from "../../execution/commands/command-context.ts";
import type { CommandSpec } from "../../execution/commands/command-spec.ts";
import { fullName } from "../../execution/commands/subcommands.ts";

/** The last one, of 18 minutes, holds what took longer, too. */
const BUCKETS = 31;

export class CommandTimes {
  /** By the name of a command, or of a member of its family: `config|get`. */
  readonly #counts = new Map<string, Float64Array>();

  record<Caller extends CommandContext>(
    spec: CommandSpec<Caller>,
    args: readonly string[],
    ms: number,
  ): void {
    this.recordMany(spec.subcommands === undefined ? spec.name : fullName(spec, args), ms, 1);
  }

  /** `count` requests of the command `name` took `ms` each. */
  recordMany(name: string, ms: number, count: number): void {
    let counts = this.#counts.get(name);
    if (counts === undefined) {
      counts = new Float64Array(BUCKETS);
      this.#counts.set(name, counts);
    }
    const micros = Math.min(ms * 1_000, 2 ** (BUCKETS - 1) - 1);
    (counts[32 - Math.clz32(micros)] as number) += count;
  }

  /** Of `name` and its members, if it is a family; of all where it is null. */
  names(name: string | null): readonly string[] {
    if (name === null) return [...this.#counts.keys()];
    return [...this.#counts.keys()].filter((known) => known === name || known.startsWith(`${name}|`));
  }

  /** How many requests took up to so many microseconds, for every bound at which there are more. */
  histogram(name: string): readonly (readonly [upToMicros: number, count: number])[] {
    const found: (readonly [number, number])[] = [];
    let sum = 0;
    for (const [at, count] of this.#counts.get(name)?.entries() ?? []) {
      sum += count;
      if (count > 0) found.push([2 ** at, sum]);
    }
    return found;
  }

  reset(): void {
    this.#counts.clear();
  }
}
