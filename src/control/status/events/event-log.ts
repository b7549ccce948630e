/**
 * Recent events of all members, within fixed limits. An event that many members observe, such as a death, is kept once. Each type has its own
 * limit, so that frequent events do not displace rare ones.
 */
import type { RecordedEvent } from "../../../servers/admin/recorded-event.ts";
import { eventSubject } from "./event-subject.ts";

export const EVENTS_PER_TYPE_MAX = 100;
const CHARACTERS_PER_TYPE_MAX = 32 * 1024;
const TYPES_MAX = 64;
/** Members observe the same event within this time, including the difference between their clocks. */
const SAME_EVENT_MS = 30_000;

interface Kept {
  readonly record: RecordedEvent;
  readonly subject: string;
  readonly characters: number;
}

export class EventLog {
  /** The events by type, newest first. */
  readonly #kept = new Map<string, Kept[]>();

  /** All retained events, newest first. */
  get all(): readonly RecordedEvent[] {
    return [...this.#kept.values()]
      .flat()
      .map(({ record }) => record)
      .sort((left, right) => right.wallMs - left.wallMs);
  }

  add(record: RecordedEvent): void {
    const { type } = record.event;
    const characters = JSON.stringify(record).length;
    if (characters > CHARACTERS_PER_TYPE_MAX || (this.#kept.size >= TYPES_MAX && !this.#kept.has(type)))
      return;
    const kept = this.#kept.get(type) ?? [];
    const subject = subjectOf(record);
    if (kept.some((each) => each.subject === subject && isSameOccurrence(each.record, record))) return;
    kept.unshift({ record, subject, characters });
    kept.sort((left, right) => right.record.wallMs - left.record.wallMs);
    let total = kept.reduce((sum, each) => sum + each.characters, 0);
    while (kept.length > EVENTS_PER_TYPE_MAX || total > CHARACTERS_PER_TYPE_MAX)
      total -= kept.pop()?.characters ?? 0;
    this.#kept.set(type, kept);
  }
}

/** Returns a key that is equal for records of one type that may describe the same event. */
function subjectOf({ nodeId, machine = nodeId, event }: RecordedEvent): string {
  switch (event.type) {
    case "member-joined":
    case "member-suspected":
    case "member-died":
    case "member-left":
    case "leader-changed":
    case "shard-moved":
    case "split-started":
    case "shards-doubled":
    case "split-completed":
    case "merge-started":
    case "shards-halved":
    case "merge-completed":
    case "outage":
    case "outage-over":
      return eventSubject(event);
    default:
      return `${machine} ${eventSubject(event)}`;
  }
}

/** Whether two records describe one occurrence. Records that one node emitted at different times never do. */
function isSameOccurrence(one: RecordedEvent, other: RecordedEvent): boolean {
  const apartMs = Math.abs(one.wallMs - other.wallMs);
  return one.nodeId === other.nodeId ? apartMs === 0 : apartMs < SAME_EVENT_MS;
}
