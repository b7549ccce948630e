/** The HTTP port of a node that has not found its cluster yet. */
import { once } from "node:events";
import { createServer } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { CremaNode } from "../../../src/index.ts";

async function listening() {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  return server;
}

test("routes that need the cluster fail with an error that allows a retry", async () => {
  const [silentSeed, placeholder] = [await listening(), await listening()];
  const httpPort = placeholder.address().port;
  await once(placeholder.close(), "close");
  const abort = new AbortController();
  const opening = CremaNode.open(
    { seeds: [`127.0.0.1:${silentSeed.address().port}`], port: 0, httpPort, requestTimeoutMs: 300 },
    { signal: abort.signal, onLog() {} },
  );
  onTestFinished(async () => {
    abort.abort();
    await expect(opening).rejects.toMatchObject({ code: "CREMA_ABORTED" });
    silentSeed.close();
  });
  const get = (path: string) => fetch(`http://127.0.0.1:${httpPort}${path}`);
  await expect.poll(async () => (await get("/readyz")).status, { timeout: 60_000 }).toBe(503);
  for (const path of ["/keys?db=1", "/keys/a?db=1", "/memory", "/backup", "/backup/cut", "/changes"]) {
    const response = await get(path);
    expect.soft([response.status, await response.json()], path).toMatchObject([503, { retryable: true }]);
  }
});
