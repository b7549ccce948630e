/** More seeds with `CREMA_EVENTUAL_SEEDS=5000`, from `CREMA_EVENTUAL_FIRST` on. */
// @tier main-compute
import { expect, test } from "vitest";
import { runEventualSeed } from "./run-eventual-seed.ts";

const SEEDS = Number(process.env.CREMA_EVENTUAL_SEEDS ?? 30);
const FIRST = Number(process.env.CREMA_EVENTUAL_FIRST ?? 1);
const SEEDS_OF_A_TEST = 500;
const parts = Array.from({ length: Math.ceil(SEEDS / SEEDS_OF_A_TEST) }, (_, part) => {
  const first = FIRST + part * SEEDS_OF_A_TEST;
  return { first, last: Math.min(first + SEEDS_OF_A_TEST, FIRST + SEEDS) - 1 };
});

test.each(parts)(
  "replicas become equal, and no deleted key rises, whatever happens to them (seeds $first to $last)",
  async ({ first, last }) => {
    for (let seed = first; seed <= last; seed++)
      expect(await runEventualSeed(seed), `seed ${seed}`).toBeNull();
  },
);
