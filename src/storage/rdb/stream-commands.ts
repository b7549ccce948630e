/** Commands that rebuild a stream with its groups, where RESTORE cannot. The times at which consumers were seen are lost. */
import { type Fields, membersOf } from "../store/collections/ordered-page.ts";
import type { Stream } from "../store/collections/stream.ts";
import { FIRST_ID, idText, type StreamId } from "../store/collections/stream-id.ts";
import type { Work } from "../store/work.ts";
import { isAmbiguousInListpack } from "./packed-lists.ts";

const PLACEHOLDER: Fields = ["", ""];

/** Whether `stream` has no dump that all releases of Redis can read. */
export function* lacksPortableDump(stream: Stream): Work<boolean> {
  for (const page of stream.entries.pages) {
    if (membersOf(page).some(({ fields }) => fields.some(isAmbiguousInListpack))) return true;
    yield;
  }
  return false;
}

/** The commands need Redis 7.0, and `key` must not exist. */
export function* streamCommands(key: string, stream: Stream): Generator<string[], void> {
  const { entries, groups } = stream;
  // XCLAIM ignores an entry that was deleted, so a placeholder stands in for it until it is claimed.
  const deleted = new Set<StreamId>();
  for (const { name } of groups.all())
    groups.visitPending(name, {}, ({ id }) => {
      if (entries.get(id) === undefined) deleted.add(id);
      return true;
    });
  const placeholders = [...deleted].sort();
  // Creates the stream even if it has no entries.
  yield ["XGROUP", "CREATE", key, "", "0", "MKSTREAM"];
  yield ["XGROUP", "DESTROY", key, ""];
  for (const [id, fields] of withPlaceholders(stream, placeholders))
    yield ["XADD", key, idText(id), ...fields];
  for (const { name, lastId } of groups.all()) {
    yield ["XGROUP", "CREATE", key, name, idText(lastId)];
    for (const consumer of groups.consumersOf(name))
      yield ["XGROUP", "CREATECONSUMER", key, name, consumer.name];
    for (const { id, consumer, deliveredMs, deliveries } of groups.pending(name, {})) {
      const delivery = ["TIME", `${deliveredMs}`, "RETRYCOUNT", `${deliveries}`];
      yield ["XCLAIM", key, name, consumer, "0", idText(id), ...delivery, "FORCE", "JUSTID"];
    }
  }
  // XDEL raises the highest deleted id, which XSETID cannot set back to 0-0. Trimming leaves it.
  const { firstId, lastId, entriesAdded, maxDeletedId, length } = stream;
  for (const id of placeholders) if (length > 0 && id > firstId) yield ["XDEL", key, idText(id)];
  yield ["XTRIM", key, "MAXLEN", `${length}`];
  const highestDeleted = maxDeletedId === FIRST_ID ? [] : ["MAXDELETEDID", idText(maxDeletedId)];
  yield ["XSETID", key, idText(lastId), "ENTRIESADDED", `${entriesAdded}`, ...highestDeleted];
  // Newer releases of Redis cap this count at the number of added entries, so it is set last.
  for (const group of groups.all())
    yield [
      "XGROUP",
      "SETID",
      key,
      group.name,
      idText(group.lastId),
      "ENTRIESREAD",
      `${group.entriesRead ?? -1}`,
    ];
}

function* withPlaceholders(
  stream: Stream,
  ids: readonly StreamId[],
): Generator<readonly [StreamId, Fields], void> {
  let next = 0;
  for (const page of stream.entries.pages)
    for (const { key, fields } of membersOf(page)) {
      for (; next < ids.length && (ids[next] as StreamId) < key; next++)
        yield [ids[next] as StreamId, PLACEHOLDER];
      yield [key, fields];
    }
  for (const id of ids.slice(next)) yield [id, PLACEHOLDER];
}
