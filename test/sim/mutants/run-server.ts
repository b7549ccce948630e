/** The entry point of a simulator bundle. It runs each seed that the parent process sends, and responds with the outcome. */
import { resolveRunOptions } from "../../../src/sim/run-options.ts";
import { runSeed } from "../../../src/sim/run-seed.ts";
import { runScenario } from "../../../src/sim/scenarios/scenario-run.ts";
import type { Finding, Run } from "./simulator.ts";

process.on("message", async ({ scenario, options, seed, mutant }: Run & { mutant?: string }) => {
  globalThis.activeMutant = mutant;
  const { failure } = await (scenario === undefined
    ? runSeed(resolveRunOptions({ ...options, seed: BigInt(seed) }))
    : runScenario({ scenario, seed: BigInt(seed) }));
  const finding: Finding | null = failure && {
    checker: failure.checker,
    message: `${failure.message}\n${failure.details}`,
  };
  process.send?.({ finding });
});
process.on("disconnect", () => process.exit());
