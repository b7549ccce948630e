/**
 * A listener that the system has no descriptor for is closed for a moment instead of tried without a pause.
 */
import { once } from "node:events";
import { createServer as createHttpServer } from "node:http";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { expect, it, onTestFinished, vi } from "vitest";
import { Accepting } from "../../../src/network/net/accepting.ts";
import { waitUntil } from "../../integration/wait-until.ts";

const emfile = (): Error => Object.assign(new Error("accept EMFILE"), { code: "EMFILE" });

async function listening(server: Server) {
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const log: string[] = [];
  const accepting = new Accepting(server, (message) => log.push(message));
  onTestFinished(() => {
    accepting.end();
    server.close();
  });
  return { port, log, accepting };
}

/** Sends a request and waits for an answer: afterwards the connection is idle. */
async function ask(connection: Socket): Promise<void> {
  connection.write("GET / HTTP/1.1\r\nhost: a\r\n\r\n");
  await once(connection, "data");
}

it.each([
  ["net", () => createServer((socket) => socket.on("data", () => socket.write("ok")))],
  ["http", () => createHttpServer((_request, response) => response.end("ok"))],
])("a %s listener comes back to its port, says so once, and keeps its connections", async (_kind, create) => {
  const server = create();
  const { port, log } = await listening(server);
  const before = connect(port, "127.0.0.1");
  await ask(before);
  for (let times = 1; times <= 3; times++) {
    server.emit("error", emfile());
    expect(server.listening).toBe(false);
    await once(server, "listening");
  }
  expect(log).toEqual([`port ${port} cannot accept connections; retrying: accept EMFILE`]);
  const after = connect(port, "127.0.0.1");
  await Promise.all([ask(before), ask(after)]);
  before.destroy();
  after.destroy();
});

it.each(["before", "after"])("a listener whose end came %s a shortage is not opened again", async (when) => {
  const server = createServer();
  const { accepting } = await listening(server);
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const listen = vi.spyOn(server, "listen");
  if (when === "before") accepting.end();
  server.emit("error", emfile());
  if (when === "after") accepting.end();
  await vi.advanceTimersByTimeAsync(60_000);
  expect(listen).not.toHaveBeenCalled();
});

it("a port that somebody else has taken meanwhile is tried until it is free", async () => {
  const server = createServer();
  const { port, log } = await listening(server);
  server.emit("error", emfile());
  const other = createServer().listen(port, "127.0.0.1");
  await once(other, "listening");
  await waitUntil("it has been tried", 5_000, () => log.length === 2);
  expect(log[1]).toContain("EADDRINUSE");
  other.close();
  await once(server, "listening");
  expect(log.length).toBe(2);
});
