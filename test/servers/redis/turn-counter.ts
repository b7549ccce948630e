import { afterAll, beforeAll } from "vitest";

/** Counts the turns of the event loop while the tests of a file run. */
export function useTurnCounter(): { readonly turn: number } {
  const counter = { turn: 0 };
  let beat: NodeJS.Immediate;
  beforeAll(() => {
    const next = (): void => {
      counter.turn++;
      beat = setImmediate(next);
    };
    next();
  });
  afterAll(() => clearImmediate(beat));
  return counter;
}
