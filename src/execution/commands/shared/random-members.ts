/** Random members of a table, as HRANDFIELD, SRANDMEMBER and SPOP choose them. */

import type { Random } from "../../../foundation/base/random.ts";
import { MEMBERS_AT_ONCE_MAX, TOO_MANY_MEMBERS } from "../../../storage/shard/execution/arguments.ts";
import type { ShardContext } from "../../../storage/shard/execution/shard-context.ts";
import { scanSteps } from "../../../storage/shard/metering/prices.ts";
import type { ErrorReply } from "../../../storage/shard/reply.ts";
import { NamePlaces } from "../../../storage/store/collections/name-places.ts";
import type { TextTable } from "../../../storage/store/collections/text-table.ts";
import { PIECE_MEMBERS, type Work } from "../../../storage/store/work.ts";
import { chargeExpiryChecks } from "./hidden-fields.ts";

/** Where more than this part of all members is wanted, it is quicker to look at all than to draw from the table. */
const DRAWN_PART_MAX = 1 / 3;

/**
 * `count` members with their values, flat. Of a positive count none comes twice, and there are no more than the table
 * has. Of a negative one each is drawn from all.
 */
export function* drawMembers(
  context: ShardContext,
  table: TextTable,
  count: number,
): Work<string[] | ErrorReply> {
  const { random } = context;
  if (Math.min(count, table.size) > MEMBERS_AT_ONCE_MAX) return TOO_MANY_MEMBERS;
  const looksAtAll = Math.abs(count) > table.size * DRAWN_PART_MAX && table.size <= MEMBERS_AT_ONCE_MAX;
  if (!looksAtAll) return yield* drawn(context, table, count);
  const members = yield* table.collecting("both");
  if (count >= table.size) return members;
  const { width } = table.shape;
  const places = count < 0 ? null : Uint32Array.from({ length: members.length / width }, (_, at) => at);
  const chosen: string[] = [];
  for (let done = 0; done < Math.abs(count); done++) {
    const place = places === null ? random.nextBelow(table.size) : shuffled(places, done, random);
    for (let at = place * width; at < (place + 1) * width; at++) chosen.push(members[at] as string);
    if (done % PIECE_MEMBERS === 0) yield;
  }
  return chosen;
}

function* drawn(context: ShardContext, table: TextTable, count: number): Work<string[] | ErrorReply> {
  const { random } = context;
  const members: string[] = [];
  const names = new NamePlaces();
  for (let done = 0, tries = 0; done < Math.abs(count); tries++) {
    const member = table.draw(random);
    if (tries % (PIECE_MEMBERS / 4) === 0) yield;
    // Finding out whether a member was drawn before hashes it.
    const refused =
      chargeExpiryChecks(context, table) ??
      (count > 0 ? context.spend(scanSteps((member[0] as string).length)) : null);
    if (refused !== null) return refused;
    if (count > 0 && names.placeOf(member[0] as string, tries) !== tries) continue;
    members.push(...member);
    done++;
  }
  return members;
}

/** One more step of a shuffle, after `done` ones. */
function shuffled(places: Uint32Array, done: number, random: Random): number {
  const other = random.nextBetween(done, places.length - 1);
  const place = places[other] as number;
  places[other] = places[done] as number;
  return place;
}
