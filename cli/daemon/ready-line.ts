/**
 * The one line that says: every door is open, and the node serves as a member of its cluster. It is printed when the node is ready for the first time.
 * Programs that start nodes wait for it; under `--log-format json` it carries `nodeId`, `clusterId`, `cluster`,
 * `resp` and `http`, `https: true` if that port uses TLS, and `sentinel` if that port is open.
 * A read replica gives `replicaOf`, its source's cluster id, for the first three.
 */
import { execFile } from "node:child_process";
import type { Logger } from "./log.ts";

export const READY_MESSAGE = "crema-node ready";

/**
 * Logs the ready line, and completes the start of a systemd service of `Type=notify`. Node.js cannot send to a datagram socket of the
 * Unix domain, so `systemd-notify` sends the message, which needs `NotifyAccess=all`.
 */
export function announceReady(log: Logger, fields: object): void {
  log.info(fields, READY_MESSAGE);
  if (!process.env.NOTIFY_SOCKET) return;
  execFile("systemd-notify", ["--ready"], (error) => {
    if (error !== null)
      log.warn(`failed to notify systemd, so its start does not complete: ${error.message}`);
  });
}
