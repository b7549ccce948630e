/** Scales seeds, cases and sizes. CREMA_TESTS=long may only raise an amount: it must never decide whether a test runs. */
const IS_LONG = process.env.CREMA_TESTS === "long";

/** `some` by default, `all` with CREMA_TESTS=long. */
export function amount(some: number, all: number): number {
  return IS_LONG ? all : some;
}

/** The first and the last of `all` by default, and all of them with CREMA_TESTS=long. */
export function ends<Item>(all: readonly Item[]): readonly Item[] {
  return all.filter((_, at) => IS_LONG || at === 0 || at === all.length - 1);
}
