/** Where a node's lines go. */
import type { LogLevel } from "../../fleet/member/node-events.ts";

export type NodeLog = (level: LogLevel, message: string) => void;
