/**
 * The embedded store and read replicas keep their data in numbered generations. A generation is a snapshot and the log of the changes
 * since that snapshot began. This file finds the generations in a directory listing, and decides in which order old files are deleted.
 */

/** The file names of one kind of store. */
export class GenerationFiles<Kind extends string> {
  readonly nameOf: (kind: Kind, generation: number) => string;
  readonly #kinds: readonly Kind[];

  /** `kinds` is in the order of deletion. Snapshots must precede logs, so that a crash leaves no snapshot without its logs. */
  constructor(kinds: readonly Kind[], nameOf: (kind: Kind, generation: number) => string) {
    this.#kinds = kinds;
    this.nameOf = nameOf;
  }

  /** Returns the generations that have a file of `kind` among `names`, in ascending order. */
  generations(names: readonly string[], kind: Kind): number[] {
    const found = names.flatMap((name) => {
      const digits = /\d+/.exec(name)?.[0];
      return digits !== undefined && name === this.nameOf(kind, Number(digits)) ? Number(digits) : [];
    });
    return found.sort((left, right) => left - right);
  }

  /** Returns those of `names` that belong to the selected generations, in the order in which they may be deleted. */
  select(names: readonly string[], isSelected: (generation: number) => boolean): string[] {
    return this.#kinds.flatMap((kind) =>
      this.generations(names, kind)
        .filter(isSelected)
        .map((generation) => this.nameOf(kind, generation)),
    );
  }
}
