/** The names on which the build and the launcher of the executable agree. */

/** The folder in which the programs appear to lie. Nobody can create a file there, so a path that is derived from it finds nothing. */
export const FOLDER = "/proc/crema/lib";
/** The launcher is also an asset, because each thread starts with it. */
export const LAUNCHER = "launcher";
/** The module through which programs call the launcher. */
export const SERVICES = "executable";
export const ADDON = "level.node";
/** Follows the name of a script in the name of its bytecode. */
export const CACHE_SUFFIX = ".cache";
