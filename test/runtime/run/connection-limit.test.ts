import { once } from "node:events";
import { type AddressInfo, connect, createServer } from "node:net";
import { createServer as createTlsServer } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { closeSurplusConnections } from "../../../src/runtime/run/workers/worker-link.ts";

test.each([
  ["plain", () => createServer()],
  ["TLS", () => createTlsServer()],
])("a shared %s port closes surplus connections, and reuses a free place", async (_, create) => {
  const server = create();
  server.maxConnections = 1;
  closeSurplusConnections(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const open = async () => {
    const near = connect((server.address() as AddressInfo).port, "127.0.0.1");
    onTestFinished(() => void near.destroy());
    const [far] = await once(server, "connection");
    return { near, far };
  };
  const first = await open();
  await once((await open()).near, "close");
  expect(first.far.destroyed).toBe(false);
  first.near.destroy();
  await once(first.far, "close");
  expect((await open()).far.destroyed).toBe(false);
});
