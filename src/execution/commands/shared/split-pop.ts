/** Splits a command that takes from the first of its keys that exists, for keys on several shards. */
import { countedKeys } from "../../../storage/shard/execution/arguments.ts";
import type { SplitCommand } from "../../../storage/shard/execution/shard-command.ts";

/** Splits a command of the form `NAME key [key ...] timeout`. */
export function splitTimedPop(args: readonly string[]): SplitCommand {
  return popFirst(args.slice(1, -1), (key) => [args[0] as string, key, args.at(-1) as string]);
}

/** Returns the split function for a command whose number of keys is at position `at`. */
export function splitCountedPop(at: number): (args: readonly string[]) => SplitCommand {
  return (args) => {
    const end = at + 1 + countedKeys(args, at).length;
    // A missing option must cause a syntax error, not an arity error.
    const options = end < args.length ? args.slice(end) : [""];
    return popFirst(args.slice(at + 1, end), (key) => [...args.slice(0, at), "1", key, ...options]);
  };
}

function* popFirst(keys: readonly string[], commandFor: (key: string) => readonly string[]): SplitCommand {
  for (const key of keys) {
    const reply = yield commandFor(key);
    if (reply !== null) return reply;
  }
  return null;
}
