/** Queries about the scripts and function libraries of a shard. */
import { STEPS_PER_RETURNED } from "../metering/prices.ts";
import type { QuerySpec } from "../query-spec.ts";

/** Reply: for each name 1 when the shard knows such a script, else 0. */
export interface KnownScriptsQuery {
  readonly type: "known-scripts";
  /** SHA-1, in lower case. */
  readonly names: readonly string[];
}

export const knownScriptsQuery: QuerySpec<KnownScriptsQuery> = {
  type: "known-scripts",
  tag: 24,
  uses: false,
  readsNoKey: true,
  write(writer, { names }) {
    writer.varint(names.length);
    for (const name of names) writer.latin1(name);
  },
  read(reader) {
    const names: string[] = [];
    for (let left = reader.count(1); left > 0; left--) names.push(reader.latin1());
    return { type: "known-scripts", names };
  },
  carry: () => {},
  answer: ({ shard }, { names }) => names.map((name) => (shard.scripts.has(name) ? 1 : 0)),
};

/** Reply: the source of a script, or of the library with a function; null if there is none. Needs `STORED_SINCE.crossShardExecution`. */
export interface ScriptSourceQuery {
  readonly type: "script-source";
  readonly name: string;
  readonly isFunction: boolean;
}

export const scriptSourceQuery: QuerySpec<ScriptSourceQuery> = {
  type: "script-source",
  tag: 115,
  uses: false,
  // The asking transaction may hold keys of this shard.
  ignoresKeyLocks: true,
  readsNoKey: true,
  write(writer, { name, isFunction }) {
    writer.latin1(name);
    writer.bool(isFunction);
  },
  read: (reader) => ({ type: "script-source", name: reader.latin1(), isFunction: reader.bool() }),
  carry: () => {},
  answer: ({ shard }, { name, isFunction }) =>
    (isFunction ? shard.libraries.withFunction(name)?.source : shard.scripts.peek(name)) ?? null,
};

/**
 * Reply: the libraries of functions, each as its name, its source and its functions; each of these as its name, its description or null, and its flags.
 */
export interface LibrariesQuery {
  readonly type: "libraries";
}

export const librariesQuery: QuerySpec<LibrariesQuery> = {
  type: "libraries",
  tag: 25,
  uses: false,
  readsNoKey: true,
  write: () => {},
  read: () => ({ type: "libraries" }),
  carry: () => {},
  price: (shard) =>
    shard.libraries
      .all()
      .reduce((steps, { functions }) => steps + (functions.length + 1) * STEPS_PER_RETURNED, 0),
  answer: ({ shard }) =>
    shard.libraries
      .all()
      .map(({ name, source, functions }) => [
        name,
        source,
        functions.map((called) => [called.name, called.description, called.flags]),
      ]),
};
