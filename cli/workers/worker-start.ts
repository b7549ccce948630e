/** The handshake between a worker process and its parent. */
import type { Launch } from "../../src/runtime/run/workers/messages.ts";
import type { LogFormat, LogLevel } from "../daemon/settings.ts";

/** The worker's first message: it listens from now on. Repeating it has no effect. */
export const HELLO = "hello";

/** The parent's first message. Settings may hold secrets, which a command line would show. */
export interface WorkerStart {
  readonly launch: Launch;
  readonly logFormat: LogFormat;
  readonly logLevel: LogLevel;
}
