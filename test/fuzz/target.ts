/** What a fuzz target is, and how targets are found: each file of a folder exports one as `target`. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

export interface Target {
  /** Equal to the name of its file. */
  readonly name: string;
  /** Its share of the time of a long run, relative to the other targets. */
  readonly weight: number;
  /** The seeds that `npm run test:all` runs. A number N stands for 1 to N. */
  readonly quickSeeds: number | readonly number[];
  /** Heap cap of its process in MB. Default: 256. */
  readonly heapMb?: number;
  /** Throws on a finding. The same seed must produce the same inputs. */
  run(seed: number): void | Promise<void>;
  /** Releases what `run` has opened, such as a server. */
  close?(): void | Promise<void>;
}

/** Names of the targets in a folder of source files. */
export function targetNames(folder: string): string[] {
  return readdirSync(folder)
    .filter((file) => file.endsWith(".ts"))
    .map((file) => file.slice(0, -".ts".length))
    .sort();
}

/** Loads a target from a folder of source files. */
export async function loadTarget(folder: string, name: string): Promise<Target> {
  const { target } = await import(pathToFileURL(join(folder, `${name}.ts`)).href);
  if (target?.name !== name) throw new Error(`${name}.ts must export a target with the name "${name}"`);
  return target;
}

export function quickSeedsOf({ quickSeeds }: Pick<Target, "quickSeeds">): readonly number[] {
  return typeof quickSeeds === "number" ? Array.from({ length: quickSeeds }, (_, at) => at + 1) : quickSeeds;
}
