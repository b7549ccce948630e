/** Loads a package that only one feature needs, in a way that the bundlers of programs neither follow nor complain about. */
// @public
import { createRequire } from "node:module";
import { UnusableSetting } from "../../foundation/config/unusable-setting.ts";

/** Loads the package `name`. If it is missing, throws a `TypeError` that says what to install. */
export function loadPackage<Package>(name: string, users: string): Package {
  let path: string;
  try {
    path = createRequire(import.meta.url).resolve(name);
  } catch (cause) {
    throw new UnusableSetting(
      `${users} need the package ${name}: install it beside crema-node, and do not bundle crema-node`,
      { cause },
    );
  }
  return createRequire(import.meta.url)(path);
}
