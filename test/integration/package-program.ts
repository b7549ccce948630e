/**
 * Where the programs of a package lie. Tests start those that users install.
 */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { ROOT } from "../architecture/imports.ts";

/** The file of `name` in the package at `folder`. */
export function packageProgram(folder: string, name: "crema" | "crema-node"): string {
  const bundled = join(folder, "lib", `${name}.js`);
  // Release 0.1.0 was not bundled.
  return existsSync(bundled) ? bundled : join(folder, "dist/cli", `${name}.js`);
}

/** The command of `name` in the executable, if CREMA_EXECUTABLE names its folder `bin` and `folder` is this checkout. */
export function executableCommand(folder: string, name: "crema" | "crema-node"): readonly string[] | null {
  const bin = process.env.CREMA_EXECUTABLE;
  return bin && folder === ROOT ? [resolve(bin, name)] : null;
}
