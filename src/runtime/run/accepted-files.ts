/**
 * The last valid contents of the files that configure a node: secrets, certificates and users. A worker reports them to its parent and a
 * restarted worker begins with them, so a file that has become invalid or missing cannot keep it down. Other processes keep nothing.
 */
import { readFile } from "node:fs/promises";

/** Contents in base64, by the paths that were read together. */
export type AcceptedFiles = Readonly<Record<string, readonly string[]>>;

/** A worker process runs one node, so this belongs to the process. */
let worker: { readonly inherited: AcceptedFiles; readonly report: (files: AcceptedFiles) => void } | null =
  null;

/** Sets the inherited contents. A worker calls this once, before it reads a configuration file. */
export function inheritFiles(inherited: AcceptedFiles, report: (files: AcceptedFiles) => void): void {
  worker = { inherited, report };
}

/** Passes the inherited contents of `paths` to `take`, or else the current ones. `take` throws if they are invalid. */
export async function loadAtStart<T>(
  paths: readonly string[],
  take: (contents: readonly Buffer[]) => T,
): Promise<T> {
  const inherited = worker?.inherited[JSON.stringify(paths)];
  if (inherited !== undefined) return take(inherited.map((text) => Buffer.from(text, "base64")));
  const contents = await Promise.all(paths.map((path) => readFile(path)));
  const result = take(contents);
  reportAccepted(paths, contents);
  return result;
}

/** Records that `contents` are now in effect. */
export function reportAccepted(paths: readonly string[], contents: readonly Buffer[]): void {
  worker?.report({ [JSON.stringify(paths)]: contents.map((content) => content.toString("base64")) });
}
