/** The recorded answers of Redis about users and passwords against those of this door. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { RespTestClient } from "../../support/resp-client.ts";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";
import { printable, readTranscript } from "./transcript.ts";

let fixture: RespDoorFixture;
let administrator: RespTestClient;

beforeAll(async () => {
  fixture = await openRespDoor({ shards: 1 });
  administrator = await fixture.connect();
});

afterAll(() => fixture.close());

test.each([...readTranscript(new URL("access-transcript.txt", import.meta.url))])(
  "%s: every reply is Redis' own, byte by byte",
  async (_, steps) => {
    let client: RespTestClient | null = null;
    for (const { request, reply } of steps) {
      const isOrder = request.startsWith("!");
      // A connection is who it was when it came.
      if (!isOrder) client ??= await fixture.connect();
      const asked = isOrder || client === null ? administrator : client;
      asked.write(`${request.replace(/^!/, "")}\r\n`);
      expect(printable(await asked.rawReply()), request).toBe(reply);
    }
  },
);
