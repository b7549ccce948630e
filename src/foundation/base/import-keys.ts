/** The keys in which `crema import` keeps its position. Nodes never evict them, and an import never copies them. */

const PREFIX = "crema:import:";
const INDEX = /^\d{1,4}$/;

/** Returns the checkpoint key, in database 0, for the source's primary number `index`. */
export function checkpointKey(index: number): string {
  return `${PREFIX}${index}`;
}

/** Whether {@link checkpointKey} can return this name. */
export function isCheckpointKey(key: string): boolean {
  return key.startsWith(PREFIX) && INDEX.test(key.slice(PREFIX.length));
}
