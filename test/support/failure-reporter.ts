/** Ends a run with one line for each failure, because the end of a log may be all that CI keeps, and one failure can fill it. */
import type { Reporter, TestModule } from "vitest/node";

const MESSAGE_LENGTH_MAX = 400;

export class FailureReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const module of modules) {
      const report = (name: string, errors: readonly { message: string }[] = []): void => {
        for (const { message } of errors.slice(0, 1)) {
          const line = message.replace(/\s+/g, " ").slice(0, MESSAGE_LENGTH_MAX);
          process.stdout.write(`failed: ${module.relativeModuleId} > ${name}: ${line}\n`);
        }
      };
      report("the file", module.errors());
      for (const suite of module.children.allSuites()) report(suite.fullName, suite.errors());
      for (const test of module.children.allTests("failed")) report(test.fullName, test.result().errors);
    }
  }
}
