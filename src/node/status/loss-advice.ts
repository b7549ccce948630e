/**
 * What somebody should do when members that are needed do not answer: said in the log, in errors, and where a node says that it is not ready.
 */

/** How a majority comes back, in a few words. `durable`: the members have disks. */
export function wayBack({ durable }: { readonly durable: boolean }): string {
  return durable
    ? "start or reconnect their machines, or 'crema recover' if they are lost for good"
    : "reconnect them if they still run, or 'crema recover' if they have ended: what they held in memory is lost";
}
