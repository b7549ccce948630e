/**
 * What somebody should do when members that are needed do not answer: said in the log, in errors, and where a node says that it is not ready.
 */

/** How a majority comes back, in a few words. `durable`: the members have disks. */
export function wayBack({ durable }: { readonly durable: boolean }): string {
  return durable
    ? "start or reconnect their machines, or run 'crema recover' if they are permanently lost"
    : "reconnect them if they are still running, or run 'crema recover' if they have exited: their in-memory data is lost";
}
