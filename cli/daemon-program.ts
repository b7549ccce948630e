/** The file that runs a node, for whoever starts one as a process. */
import { fileURLToPath } from "node:url";

export const DAEMON_PROGRAM = fileURLToPath(new URL("./crema-node.js", import.meta.url));
export const WORKER_PROGRAM = fileURLToPath(new URL("./crema-worker.js", import.meta.url));
