/** Prints the processor time of each project and of the most expensive test files, and writes that of all files into a table. */
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import type { Reporter, TestModule } from "vitest/node";

const TABLE = "node_modules/.cache/crema-tests/processor-time.tsv";
const FILES_SHOWN = 10;

export class ProcessorTimeReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length <= FILES_SHOWN) return;
    const rows = modules
      .map((module) => {
        const { own = 0, children = 0, elapsed = 0 } = module.meta().seconds ?? {};
        const total = own + children;
        return { total, own, children, elapsed, project: module.project.name, file: module.relativeModuleId };
      })
      .sort((left, right) => right.total - left.total);
    const cell = (value: number | string) => (typeof value === "number" ? value.toFixed(2) : value);
    const lines = [Object.keys(rows[0]), ...rows.map(Object.values)].map(
      (row) => `${row.map(cell).join("\t")}\n`,
    );
    mkdirSync(dirname(TABLE), { recursive: true });
    writeFileSync(TABLE, lines.join(""));

    const projects = new Map<string, number>();
    for (const { project, total } of rows) projects.set(project, (projects.get(project) ?? 0) + total);
    process.stdout.write(`Processor seconds, with child processes. All files: ${TABLE}\n`);
    for (const [name, seconds] of [
      ...projects,
      ...rows.slice(0, FILES_SHOWN).map(({ file, total }) => [file, total]),
    ])
      process.stdout.write(`${seconds.toFixed(0).padStart(6)}  ${name}\n`);
  }
}
