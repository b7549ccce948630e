/** Steps of transactions over lists of numbers, each of which is a text with a blank after every number. */
import type { Reply } from "../../storage/shard/reply.ts";
import type { TransactionStep } from "../../storage/shard/shard-api.ts";
import type { FleetLife } from "../machine.ts";

export function append({ node: { router } }: FleetLife, key: string, number: number): TransactionStep {
  return {
    shard: router.shardOf(key),
    command: { type: "append", key, value: `${number} ` },
    query: null,
  };
}

export function get({ node: { router } }: FleetLife, key: string): TransactionStep {
  return { shard: router.shardOf(key), command: null, query: { type: "get", key } };
}

/** What was read of a list. */
export function numbersIn(text: Reply): readonly number[] {
  return typeof text === "string" ? text.trim().split(" ").map(Number) : [];
}
