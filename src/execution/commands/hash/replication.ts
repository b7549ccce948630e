/** Describes changes of field expiries by their result. Redis replicas are sent only the HSET and HDEL among these commands. */
import { type Aftermath, type Effect, onKeyWith } from "../../../storage/shard/effects/effect.ts";
import type { Hash } from "../../../storage/store/collections/hash.ts";

/** Returns commands that set the current expiries of `fields`, and remove deleted ones. `arePersistent`: the receiver has no expiries yet. */
export function expiryEffects(
  after: Aftermath,
  name: string,
  fields: readonly string[],
  arePersistent = false,
): Effect[] {
  const hash = after.valueOf(name) as Hash | undefined;
  const gone: string[] = [];
  const byMoment = new Map<number | undefined, string[]>();
  for (const field of fields) {
    if (hash?.has(field) !== true) {
      gone.push(field);
      continue;
    }
    const momentMs = hash.momentOf(field);
    const others = byMoment.get(momentMs);
    if (others !== undefined) others.push(field);
    else if (momentMs !== undefined || !arePersistent) byMoment.set(momentMs, [field]);
  }
  const effects = Array.from(byMoment, ([momentMs, named]) => {
    const list = ["FIELDS", `${named.length}`].concat(named);
    return momentMs === undefined
      ? onKeyWith("HPERSIST", name, list)
      : onKeyWith("HPEXPIREAT", name, [`${momentMs}`].concat(list));
  });
  return gone.length === 0 ? effects : [...effects, onKeyWith("HDEL", name, gone)];
}

/** Returns commands that store the field-value `pairs`, and then give the fields their current expiries. */
export function setEffects(after: Aftermath, name: string, pairs: readonly string[]): Effect[] {
  const fields = pairs.filter((_, at) => at % 2 === 0);
  return [onKeyWith("HSET", name, pairs), ...expiryEffects(after, name, fields, true)];
}
