/**
 * The libraries of functions that a shard knows, equally on all replicas. Every shard has the same ones, because they are changed on all at one moment.
 * Unlike scripts they are never forgotten by themselves.
 */
import { LIBRARIES_BYTES_MAX } from "../../../foundation/base/limits.ts";
import { type ErrorReply, refusal } from "../reply.ts";
import type { Library } from "./script-runner.ts";

const NO_LIBRARY = refusal("ERR Library not found");

export class LibraryStore {
  readonly #libraries: Map<string, Library>;
  /** By the names of their functions, in lower case. */
  readonly #byFunction = new Map<string, Library>();

  constructor(libraries: Iterable<Library> = []) {
    this.#libraries = new Map(Array.from(libraries, (library) => [library.name, library]));
    for (const library of this.#libraries.values())
      for (const { name } of library.functions) this.#byFunction.set(name.toLowerCase(), library);
  }

  /** In the order in which they came. */
  all(): readonly Library[] {
    return [...this.#libraries.values()];
  }

  /** The library that has a function called `name`, in any case. */
  withFunction(name: string): Library | undefined {
    return this.#byFunction.get(name.toLowerCase());
  }

  /** This store without the library called `name`. */
  without(name: string): LibraryStore | ErrorReply {
    if (!this.#libraries.has(name)) return NO_LIBRARY;
    return new LibraryStore(this.all().filter((library) => library.name !== name));
  }

  /** This store with `library` in it. `replaces`: it may take the place of one with the same name. */
  with(library: Library, replaces: boolean): LibraryStore | ErrorReply {
    const { name, functions } = library;
    if (!replaces && this.#libraries.has(name)) return refusal(`ERR Library '${name}' already exists`);
    for (const { name: called } of functions) {
      const owner = this.withFunction(called);
      if (owner !== undefined && owner.name !== name) return refusal(`ERR Function ${called} already exists`);
    }
    const others = this.all().filter((other) => other.name !== name);
    const bytes = others.reduce((sum, { source }) => sum + source.length, library.source.length);
    if (bytes > LIBRARIES_BYTES_MAX) {
      return refusal(
        `ERR the libraries would have ${bytes} bytes: at most ${LIBRARIES_BYTES_MAX} are allowed`,
      );
    }
    return new LibraryStore([...others, library]);
  }
}
