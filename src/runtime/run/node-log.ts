/** Where a node's lines go. */
import type { LogLevel } from "../../requests/contracts/node-events.ts";

export type NodeLog = (level: LogLevel, message: string) => void;
