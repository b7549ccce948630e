/** The recorded answers of Redis against those of this door. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { openRespDoor, type RespDoorFixture } from "./resp-fixture.ts";
import { printable, readTranscript } from "./transcript.ts";

const sections = ["redis-transcript.txt", "collections-transcript.txt", "scored-transcript.txt"].flatMap(
  (file) => [...readTranscript(new URL(file, import.meta.url))],
);

describe.each(["at-once", "later"] as const)("with answers that come %s", (answers) => {
  let fixture: RespDoorFixture;

  beforeAll(async () => {
    fixture = await openRespDoor({ shards: 1, answers });
  });

  afterAll(() => fixture.close());

  test.each(sections)("%s: every reply is Redis' own, byte by byte", async (name, steps) => {
    const client = await fixture.connect();
    if (name.endsWith("in RESP3")) {
      client.write("HELLO 3\r\n");
      await client.rawReply();
    }
    for (const { request, reply } of steps) {
      client.write(`${request}\r\n`);
      expect(printable(await client.rawReply()), request).toBe(reply);
    }
  });
});

test("the transcript is not empty", () => {
  expect(sections.flatMap(([, steps]) => steps).length).toBeGreaterThan(800);
});
