/** The effects of commands for which there is something shorter than the whole values of their keys. */
import { databaseOf, keyOf } from "../../base/databases.ts";
import type { LogOp } from "../log-op.ts";
import type { Reply } from "../reply.ts";
import { KEEP_TTL } from "../time-to-live.ts";
import { callEffects } from "./call-effects.ts";
import { type Aftermath, type Effect, onKey } from "./effect.ts";

/** Of a command that has changed something and answered `reply`; null: the keys have to be told whole. */
export function commandEffects(after: Aftermath, command: LogOp, reply: Reply): readonly Effect[] | null {
  switch (command.type) {
    case "call":
      return callEffects(after, command.args, reply);
    case "append":
      return [onKey("APPEND", command.key, command.value)];
    case "set-bit":
      return [onKey("SETBIT", command.key, String(command.offset), String(command.bit))];
    case "set-range":
      return [onKey("SETRANGE", command.key, String(command.offset), command.value)];
    case "increment":
      return [command.by === 1 ? onKey("INCR", command.key) : onKey("INCRBY", command.key, `${command.by}`)];
    case "increment-float":
      return [onKey("SET", command.key, String(reply), "KEEPTTL")];
    case "set":
      return command.ttlMs === KEEP_TTL ? [onKey("SET", command.key, command.value, "KEEPTTL")] : null;
    case "set-many":
      return setting(command.pairs);
    case "expire":
    case "get-expire":
    case "persist":
      return [after.expiry(command.key)];
    case "rename":
      return renaming(command.from, command.to);
    default:
      return null;
  }
}

function setting(pairs: readonly (readonly [name: string, value: string])[]): readonly Effect[] | null {
  const database = databaseOf(pairs[0]?.[0] ?? "");
  if (pairs.some(([name]) => databaseOf(name) !== database)) return null;
  return [{ database, args: ["MSET"].concat(pairs.flatMap(([name, value]) => [keyOf(name), value])) }];
}

function renaming(from: string, to: string): readonly Effect[] | null {
  return databaseOf(from) === databaseOf(to) ? [onKey("RENAME", from, keyOf(to))] : null;
}
