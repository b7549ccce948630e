/** The keyspace notifications that a command or a log operation declares. */

/** The letters that `notify-keyspace-events` uses for the classes of events. */
const CLASS_LETTERS = Object.freeze({
  generic: "g",
  string: "$",
  list: "l",
  set: "s",
  hash: "h",
  zset: "z",
  stream: "t",
  new: "n",
  expired: "x",
  evicted: "e",
});

export interface KeyEvent {
  /** The event's name, as Redis publishes it. */
  readonly name: string;
  readonly classLetter: string;
}

/** Events of one class. */
export function events(
  eventClass: keyof typeof CLASS_LETTERS,
  ...names: readonly string[]
): readonly KeyEvent[] {
  return names.map((name) => ({ name, classLetter: CLASS_LETTERS[eventClass] }));
}

/** Declares that an operation publishes no event itself. Nested operations, such as a transaction's steps, declare their own. */
export const NO_EVENTS: readonly KeyEvent[] = Object.freeze([]);

/** Events that any write can cause, and that no declaration has to list. */
export const COMMON_EVENTS: readonly KeyEvent[] = Object.freeze([
  ...events("new", "new"),
  ...events("generic", "del"),
  ...events("expired", "expired"),
  ...events("hash", "hexpired"),
  ...events("evicted", "evicted"),
]);
