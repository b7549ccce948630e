import { STEPS_PER_RETURNED } from "../metering/prices.ts";
import type { QuerySpec } from "../query-spec.ts";

/**
 * Reply: the libraries of functions, each as its name, its source and its functions; each of these as its name, its description or null, and its flags.
 * Needs `SINCE.functions`.
 */
export interface LibrariesQuery {
  readonly type: "libraries";
}

export const librariesQuery: QuerySpec<LibrariesQuery> = {
  type: "libraries",
  tag: 25,
  uses: false,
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
