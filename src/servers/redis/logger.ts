/**
 * What the doors ask of a log: pino's shape, and nothing that ties them to pino.
 */

/** Structured logging: fields first, then a sentence. */
export interface Logger {
  debug(fields: object, text: string): void;
  info(fields: object, text: string): void;
  warn(fields: object, text: string): void;
  error(fields: object, text: string): void;
}

/** A logger that writes each line, fields behind the text, through one function. */
export function lineLogger(write: (level: keyof Logger, line: string) => void): Logger {
  const lines = (level: keyof Logger) => (fields: object, text: string) => {
    write(
      level,
      Object.keys(fields).length === 0 ? text : `${text} ${JSON.stringify(fields, readableError)}`,
    );
  };
  return { debug: lines("debug"), info: lines("info"), warn: lines("warn"), error: lines("error") };
}

/** JSON leaves out what errors say. */
function readableError(_name: string, value: unknown): unknown {
  return value instanceof Error ? (value.stack ?? String(value)) : value;
}
