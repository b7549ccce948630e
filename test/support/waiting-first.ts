/**
 * The order of test files: those that start processes come first. They mostly wait, so that others can compute beside them, and none
 * of them is left alone at the end.
 */
import { BaseSequencer, type TestSpecification } from "vitest/node";

const WITH_PROCESSES = /\/test\/(chaos|ecosystem|examples|import|integration|soak|upgrade)\//;

export class WaitingFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const sorted = await super.sort(files);
    const waits = ({ moduleId }: TestSpecification): boolean => WITH_PROCESSES.test(moduleId);
    return [...sorted.filter(waits), ...sorted.filter((file) => !waits(file))];
  }
}
