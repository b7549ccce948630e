/**
 * The daemon's log: pino on standard output, one JSON object per line, or a readable line on a terminal.
 */
import { type Logger, pino } from "pino";
import type { LogEntry } from "../../src/index.ts";
import { onDemand } from "../on-demand.ts";
import { escapeLines, escapingReviver } from "../terminal/escaping.ts";
import { LogOutput, toStandardOutput, type WriteLine } from "./log-output.ts";
import type { LogFormat, LogLevel } from "./settings.ts";

export type { Logger } from "pino";

/** `write`: standard output, but for tests. */
export function openLog(format: LogFormat, level: LogLevel, write: WriteLine = toStandardOutput()): Logger {
  const options = {
    level,
    base: null,
    timestamp: pinoIsoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const output = new LogOutput(write);
  const log = pino(
    options,
    format === "json" ? { write: (line) => output.write(escapeLines(line)) } : forPeople(output),
  );
  output.onMissing = ({ lines, reason }) =>
    log.warn({ missingLines: lines }, `${lines} log lines were dropped: ${reason}`);
  return log;
}

/** The fields of a line beside its level and message. */
export interface EntryFields {
  /** The type of the event, if the line describes one. */
  readonly event?: string;
  /** By id, the members that the message calls by name. */
  readonly nodes?: LogEntry["nodes"];
}

export function entryFields(entry: LogEntry): EntryFields {
  return {
    ...("event" in entry ? { event: entry.event.type } : {}),
    ...(Object.keys(entry.nodes).length > 0 ? { nodes: entry.nodes } : {}),
  };
}

function forPeople(output: LogOutput): { write(line: string): void } {
  const { prettyFactory } = onDemand<typeof import("pino-pretty")>("pino-pretty");
  const readable = prettyFactory({
    colorize: process.stdout.isTTY === true && !process.env.NO_COLOR,
    translateTime: "SYS:HH:MM:ss.l",
    singleLine: true,
    ignore: "nodes",
  });
  // Only a stack trace may have several lines.
  const reviver = (name: string, value: unknown): unknown =>
    name === "stack" && typeof value === "string" ? escapeLines(value) : escapingReviver(name, value);
  return { write: (line) => output.write(readable(JSON.parse(line, reviver))) };
}

function pinoIsoTime(): string {
  return `,"time":"${new Date().toISOString()}"`;
}
