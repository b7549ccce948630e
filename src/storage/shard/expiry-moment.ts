/**
 * Commands whose expiry was given as a time since 1970. The key expires by `ttlMs` like any other; the given time is stored
 * beside that, so that it is reported and compared exactly.
 */
import type { LogOpSpec } from "./log-op-spec.ts";

export interface WithMoment {
  /** The end of `ttlMs` in milliseconds since 1970, above 0. Needs `STORED_SINCE.wallClockExpiry`. */
  readonly momentMs?: number;
}

/** Extends `spec` with a second encoding for commands that have a moment: `tag`, the moment, and then the command as usual. */
export function withMoment<Command extends WithMoment & { readonly type: string }>(
  tag: number,
  spec: LogOpSpec<Command>,
): LogOpSpec<Command> {
  return {
    ...spec,
    tags: [...spec.tags, tag],
    write(writer, command) {
      if (command.momentMs !== undefined) {
        writer.u8(tag);
        writer.varint(command.momentMs);
      }
      spec.write(writer, command);
    },
    read(reader, found) {
      if (found !== tag) return spec.read(reader, found);
      const momentMs = reader.varint();
      const inner = reader.u8();
      if (!spec.tags.includes(inner)) reader.fail(`${spec.type} with tag ${inner} behind its moment`);
      return { ...spec.read(reader, inner), momentMs };
    },
  };
}
