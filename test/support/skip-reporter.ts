/** Fails a CI run in which a test was skipped, unless the test is listed here with its reason. */
import type { Reporter, TestModule } from "vitest/node";

/** Every test that CI does not run: its file, the end of its name, and the reason. */
const NOT_RUN_IN_CI: readonly (readonly [file: string, name: string, reason: string])[] = [
  ["integration/dashboard", "is in the README as it is", "a generator: npm run picture"],
  [
    "examples/alert-recording",
    "records a start, a join and a lost majority",
    "a generator: RECORD_ALERTS=yes",
  ],
  ["sim/checkers/quiet-cluster", "what watching costs", "a benchmark without assertions: CHECKER_COST=3"],
  [
    "ecosystem/keyv",
    ".deleteMany([keys]) with nonexistent keys resolves to false",
    "a case of Keyv's suite that Keyv 6 fails with any store; it runs with Keyv 5",
  ],
  [
    "ecosystem/keyv",
    "namespaced clear only clears current namespace",
    "a case of Keyv's suite that Keyv 5 fails with any shared store; the other combinations run",
  ],
];

export class SkipReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const { children, moduleId, project } of modules) {
      if (project.vitest.config.testNamePattern !== undefined) return;
      for (const { fullName } of children.allTests("skipped")) {
        const isListed = NOT_RUN_IN_CI.some(
          ([file, name]) => moduleId.endsWith(`/test/${file}.test.ts`) && fullName.endsWith(name),
        );
        if (isListed) continue;
        process.stderr.write(`not run, which is a failure in CI: ${moduleId} > ${fullName}\n`);
        process.exitCode = 1;
      }
    }
  }
}
