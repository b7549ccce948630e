/** The keys in which `crema import` keeps its position. Nodes never evict them, and an import never copies them. */

const PREFIX = "crema:import:";
const INDEX = /^\d{1,4}$/;

/** In database 0. `index`: of the source's primary. */
export function checkpointKey(index: number): string {
  return `${PREFIX}${index}`;
}

/** Whether {@link checkpointKey} can return this name. */
export function isCheckpointKey(key: string): boolean {
  return key.startsWith(PREFIX) && INDEX.test(key.slice(PREFIX.length));
}
