/** Adds up the cross-shard prefixes that all members have counted, and names the placement rules that are worth adding. */
// @public

import { askMembers } from "../../fleet/member/ask-members.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { KeyRules, patternsOf } from "../../foundation/sharding/key-rules.ts";
import { defineQuery } from "../../network/transport/call.ts";
import type { PlacementSuggestion } from "../../requests/contracts/placement-api.ts";
import type { PlacingNode } from "./rule-changes.ts";

const PREFIXES = defineQuery("node.cross-shard-prefixes", {
  response: wire.list(wire.tuple(wire.string, wire.number)),
});
const OPERATIONS_MIN = 100;
const SUGGESTIONS_MAX = 5;

export class RuleSuggestions {
  readonly #node: PlacingNode;

  constructor(node: PlacingNode) {
    this.#node = node;
    node.calls.handle(PREFIXES, () => node.router.prefixes.counts());
  }

  async gather(): Promise<readonly PlacementSuggestion[]> {
    const { router, control } = this.#node;
    const others = (await askMembers(this.#node, PREFIXES, null)).flatMap(([, counts]) => counts);
    return suggestionsFrom([...router.prefixes.counts(), ...others], control.map?.keyRules ?? "");
  }
}

type Count = readonly [pattern: string, operations: number];

/** Returns the suggestions, the most useful first. A pattern is left out if one of `rules`, or another suggestion, already keeps its keys together. */
export function suggestionsFrom(counts: readonly Count[], rules: string): readonly PlacementSuggestion[] {
  const sums = new Map<string, number>();
  for (const [pattern, operations] of counts) sums.set(pattern, (sums.get(pattern) ?? 0) + operations);
  const frequent = [...sums]
    .filter(([, sum]) => sum >= OPERATIONS_MIN)
    .sort(([, left], [, right]) => right - left);
  const covers = (rule: string, pattern: string) =>
    new KeyRules(rule).prefixEnd(pattern, 0, pattern.length) >= 0;
  return frequent
    .filter(([pattern]) => !patternsOf(rules).some((rule) => covers(rule, pattern)))
    .filter(([pattern]) => !frequent.some(([other]) => other !== pattern && covers(other, pattern)))
    .slice(0, SUGGESTIONS_MAX)
    .map(([pattern, operations]) => ({ pattern, operations }));
}
