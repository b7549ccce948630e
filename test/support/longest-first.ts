/** Starts the longest test files first, so that none of them runs alone at the end. A fresh clone has no durations of an earlier run. */
import { relative } from "node:path";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { matches } from "./tiers.ts";

/** Test files without `.test.ts`, by elapsed time. */
export const LONGEST = `
  sim/short-seeds sim/seeds sim/scenarios fuzz/quick storage/shard/metering/entry-meter
  network/discovery/local-providers integration/durability/backup-restore integration/durability/durable-restart integration/processes
  integration/workers/lifecycle upgrade/rolling streams/import/follow integration/redis-replicas ecosystem/next-sites integration/chaos/unattended-fleet
  upgrade/data-directories examples/kubernetes-rollout integration/soak/soak integration/durability/automatic-backups upgrade/mixed-fleet
  integration/durability/quarantine upgrade/backups integration/workers/combinations ecosystem/libraries
`
  .trim()
  .split(/\s+/);

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const at = LONGEST.findIndex((entry) => matches(entry, relative(this.ctx.config.root, moduleId)));
      return at === -1 ? LONGEST.length : at;
    };
    // A worker is reused only for the next file of the same project, so the files of a project stay together.
    const byProject = (left: TestSpecification, right: TestSpecification) =>
      left.project.name.localeCompare(right.project.name);
    return (await super.sort(files)).sort(
      (left, right) => byProject(left, right) || rank(left) - rank(right),
    );
  }
}
