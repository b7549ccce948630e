/** Replicates a pop that chooses among several keys, or blocks, as a plain pop from the key that it used. */
import { onKey } from "../../../storage/shard/effects/effect.ts";
import type { CommandReplication } from "../../../storage/shard/effects/replication.ts";
import { countedKeys } from "../../../storage/shard/execution/arguments.ts";
import type { Reply } from "../../../storage/shard/reply.ts";

const POP_OF_END: Readonly<Record<string, string>> = Object.freeze({
  LEFT: "LPOP",
  RIGHT: "RPOP",
  MIN: "ZPOPMIN",
  MAX: "ZPOPMAX",
});

/** Replicates a pop whose reply begins with the key as `command` on that key. */
export function asSinglePop(command: string): CommandReplication {
  return (_, reply) => [onKey(command, (reply as readonly string[])[0] as string)];
}

/** Replicates a pop such as LMPOP, whose number of keys is at position `at`. The reply is the key and the popped elements. */
export function asCountedPop(at: number): CommandReplication {
  return (args, reply) => {
    const [key, popped] = reply as readonly [string, readonly Reply[]];
    const end = (args[at + 1 + countedKeys(args, at).length] as string).toUpperCase();
    return [onKey(POP_OF_END[end] as string, key, String(popped.length))];
  };
}
