/**
 * Makes public methods refuse arguments for which they have no parameter. JavaScript drops those silently, so `store.clear("drafts:")` would
 * delete every key. Each public class declares its methods here, and the compiler checks that the tables are complete and right.
 */
// @public
import { describe } from "../../foundation/base/arguments.ts";

/**
 * The count of a variadic method, or of one that ends something, such as `close`. Programs use those as listeners, which receive the
 * arguments of their event.
 */
export const ANY_COUNT = "any";

type Method = (...args: never[]) => unknown;

type Counts<Instance, IsAsync extends boolean> = {
  readonly [Name in keyof Instance & string as Instance[Name] extends Method
    ? (ReturnType<Instance[Name]> extends Promise<unknown> ? true : false) extends IsAsync
      ? Name
      : never
    : never]: Instance[Name] extends Method
    ? Required<Parameters<Instance[Name]>>["length"] | typeof ANY_COUNT
    : never;
};

/** The number of parameters of each method. The `async` ones return a promise, and reject instead of throwing. */
export interface ArgumentCounts<Instance> {
  readonly sync: Counts<Instance, false>;
  readonly async: Counts<Instance, true>;
}

/** Replaces the methods of `prototype` by ones that fail with `TypeError` for a surplus argument. */
export function limitArguments<Instance extends object>(
  prototype: Instance,
  counts: NoInfer<ArgumentCounts<Instance>>,
): void {
  for (const kind of ["sync", "async"] as const)
    for (const [name, count] of Object.entries(counts[kind] as object) as [
      string,
      number | typeof ANY_COUNT,
    ][]) {
      if (count === ANY_COUNT) continue;
      const value = limited(name, count, Reflect.get(prototype, name) as Method, kind === "async");
      Object.defineProperty(prototype, name, { value, writable: true, configurable: true });
    }
}

function limited(name: string, count: number, method: Method, isAsync: boolean): Method {
  function checked(this: unknown, ...args: never[]): unknown {
    const error = args.length > count ? surplusError(name, count, ...args) : null;
    if (error === null) return method.apply(this, args);
    if (isAsync) return Promise.reject(error);
    throw error;
  }
  return Object.defineProperty(checked, "name", { value: name });
}

/** Returns the error for the first argument beyond `count` that is not undefined or null. */
function surplusError(name: string, count: number, ...args: unknown[]): TypeError | null {
  const isCalledByArrayMethod = count === 1 && typeof args[1] === "number" && Array.isArray(args[2]);
  const surplus = args.slice(count).find((each) => each !== undefined && each !== null);
  if (isCalledByArrayMethod || surplus === undefined) return null;
  const most = count === 0 ? "no arguments" : `at most ${count} argument${count === 1 ? "" : "s"}`;
  return new TypeError(`${name} takes ${most}, and would ignore ${describe(surplus)}`);
}
