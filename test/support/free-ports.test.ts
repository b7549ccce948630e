import { once } from "node:events";
import { createServer } from "node:net";
import { expect, test } from "vitest";
import { freePorts, reservePort } from "./free-ports.ts";

test("a port stays reserved before its server starts, and after it stops", async () => {
  const [first] = await freePorts(1, 2);
  for (const port of [first, first + 1]) {
    expect(await reservePort(port)).toBe(false);
    const server = createServer().listen(port, "127.0.0.1");
    await once(server, "listening");
    await once(server.close(), "close");
    expect(await reservePort(port)).toBe(false);
  }
});
