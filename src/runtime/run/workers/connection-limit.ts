/** The connection limit of a port that workers share. */
import type { Server, Socket } from "node:net";

/**
 * Closes connections beyond `server.maxConnections`. `node:cluster` would instead return them to the parent, which offers them to
 * the workers again and again while the client waits.
 */
export function closeSurplusConnections(server: Server): void {
  const limit = server.maxConnections;
  if (!Number.isFinite(limit)) return;
  server.maxConnections = Number.POSITIVE_INFINITY;
  let open = 0;
  server.on("connection", (socket: Socket) => {
    if (open >= limit) {
      socket.destroy();
      return;
    }
    open++;
    socket.once("close", () => open--);
  });
}
