/** The release, as INFO and other members show it. */
import { existsSync, readFileSync } from "node:fs";

/** Set by the bundler. Inside a program's own bundle the nearest package.json is not ours. */
declare const PACKAGED_VERSION: string | undefined;

export const VERSION = typeof PACKAGED_VERSION === "string" ? PACKAGED_VERSION : readVersion();

/** From the package's own description, above this file wherever it was built to. */
function readVersion(): string {
  for (const place of ["../../../package.json", "../../../../package.json"]) {
    const file = new URL(place, import.meta.url);
    if (!existsSync(file)) continue;
    const description: unknown = JSON.parse(readFileSync(file, "utf8"));
    if (typeof description === "object" && description !== null && "version" in description)
      return String(description.version);
  }
  return "unknown";
}
