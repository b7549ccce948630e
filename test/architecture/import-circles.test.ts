/**
 * Files of different duties never refer to each other in a circle: who wants to read one would have to read them all. Where a circle is one
 * thing in several files, it stands here.
 */
import { posix } from "node:path";
import { expect, test } from "vitest";
import { importedModules, readSource, sourceFiles } from "./imports.ts";

/** What belongs together, and why. */
const FAMILIES: readonly (readonly [why: string, member: RegExp])[] = [
  [
    "a shard is given its commands, and these name its type",
    /^src\/storage\/shard\/(effects\/(effect|replication)|execution\/(command-table|shard-command|shard-context)|key-lookup|shard-state|store-value|string-values)\.ts$/,
  ],
  [
    "the virtual network and what is bound to it",
    /^src\/sim\/(virtual-(datagrams|network|streams)|stream-pipe)\.ts$/,
  ],
  ["virtual time, and the processes that live in it", /^src\/sim\/virtual-(clock|process)\.ts$/],
  ["a scenario is a script for a world", /^src\/sim\/scenarios\/scenario(-world)?\.ts$/],
];

test("files that refer to each other in a circle are one thing", () => {
  const files = ["src", "cli"].flatMap(sourceFiles);
  const imports = new Map(
    files.map((file) => {
      const targets = importedModules(readSource(file)).filter((module) => module.startsWith("."));
      return [file, targets.map((module) => posix.join(posix.dirname(file), module))];
    }),
  );
  const strangers = circlesOf(imports).filter(
    (circle) => !FAMILIES.some(([, member]) => circle.every((file) => member.test(file))),
  );
  expect(strangers).toEqual([]);
});

/** Groups of files of which each leads to all others. @see Tarjan 1972 */
function circlesOf(imports: ReadonlyMap<string, readonly string[]>): readonly (readonly string[])[] {
  const order = new Map<string, number>();
  const earliest = new Map<string, number>();
  const open: string[] = [];
  const circles: string[][] = [];
  const visit = (file: string): number => {
    const number = order.size;
    order.set(file, number);
    open.push(file);
    let first = number;
    for (const target of imports.get(file) ?? []) {
      if (!imports.has(target)) continue;
      if (!order.has(target)) first = Math.min(first, visit(target));
      else if (open.includes(target))
        first = Math.min(first, earliest.get(target) ?? (order.get(target) as number));
    }
    earliest.set(file, first);
    if (first === number) {
      const circle = open.splice(open.indexOf(file));
      if (circle.length > 1) circles.push(circle.sort());
    }
    return first;
  };
  for (const file of imports.keys()) if (!order.has(file)) visit(file);
  return circles;
}
