/** Where a node's lines go. */
import type { LogLevel } from "../contracts/admin-api.ts";

export type NodeLog = (level: LogLevel, message: string) => void;
