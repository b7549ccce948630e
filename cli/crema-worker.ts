/** One worker of `crema-node --workers`. Only that program starts it. */

import { escapeOutput } from "./terminal/escaping.ts";
import { runWorker } from "./workers/worker-process.ts";

escapeOutput(process.stderr);
runWorker();
