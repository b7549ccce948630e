/** Where `.ci/install` keeps tools and built releases. */
import { homedir } from "node:os";
import { join } from "node:path";

export const TOOL_CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "crema-node-tests");

/** Has the Python libraries of `test/ecosystem`. */
export const PYTHON = join(TOOL_CACHE, "python/bin/python");
/** The interpreter with arq and the older redis-py that it requires. */
export const ARQ_PYTHON = join(TOOL_CACHE, "python-arq/bin/python");

/** The program in `test/ecosystem/programs/go`. */
export const GO_LIBRARIES = join(TOOL_CACHE, "go-libraries/libraries");
