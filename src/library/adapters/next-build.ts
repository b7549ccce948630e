/**
 * The output of `next build`, as a server finds it on its disk: the id of the build, and the pages that were prerendered. Pages are read by
 * the file system cache of the site's own Next.js, because their layout changes between its releases.
 */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { resolve } from "node:path";

/** What Next.js passes to the constructor of a cache handler. */
export interface NextServerContext {
  readonly serverDistDir?: string;
  /** The file system interface of Next.js. */
  readonly fs?: unknown;
}

/** Reads prerendered pages. `get` resolves to null for a page that the build does not have. */
export interface BuiltPages<Page> {
  get(key: string, context: object): Promise<Page | null>;
}

const FILE_SYSTEM_CACHE = "next/dist/server/lib/incremental-cache/file-system-cache.js";

/** Empty in development, where there is no build. During a build it may be the id of the previous one. */
export function buildIdOf({ serverDistDir }: NextServerContext): string {
  if (serverDistDir === undefined) return "";
  try {
    return readFileSync(resolve(serverDistDir, "../BUILD_ID"), "utf8").trim();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw error;
  }
}

/** null: the context names no build. Throws if Next.js cannot be loaded from there. */
export function builtPagesOf<Page>({ fs, serverDistDir }: NextServerContext): BuiltPages<Page> | null {
  if (fs === undefined || serverDistDir === undefined) return null;
  const FileSystemCache = createRequire(resolve(serverDistDir, "index.js"))(FILE_SYSTEM_CACHE).default;
  return new FileSystemCache({ fs, serverDistDir, flushToDisk: false, revalidatedTags: [] });
}
