/** Which events of keys are told, as Redis' `notify-keyspace-events` writes it. */

/** Classes of events in Redis' order; `A` stands for all of them. */
export const EVENT_CLASSES = "g$lshzxetd";
/** Channels of keys, channels of events, and a class that `A` leaves out. */
const OTHERS = "nKE";

/** Why the class `m` is refused. A miss is seen by the one replica that answers the read, and is in no log. */
export const NO_KEY_MISSES = "key misses (class m) are not published, but counted in keyspace_misses of INFO";

/** `flags` in Redis' order; null: one of them is not supported. */
export function keyspaceFlags(flags: string): string | null {
  const given = new Set(flags.replaceAll("A", EVENT_CLASSES));
  const chosen = (from: string): string => [...from].filter((flag) => given.has(flag)).join("");
  const classes = chosen(EVENT_CLASSES);
  const others = chosen(OTHERS);
  if (classes.length + others.length < given.size) return null;
  return (classes === EVENT_CLASSES ? "A" : classes) + others;
}
