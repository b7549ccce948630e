/**
 * The long run draws administrative commands rarely. This test sends each once, so that a command which the fixture cannot serve fails
 * here, and not in some later run with new seeds.
 */
import { expect, it } from "vitest";
import { Random } from "../../../src/foundation/base/random.ts";
import { openRespDoor } from "../../servers/redis/resp-fixture.ts";
import { DiscardingClient } from "./discarding-client.ts";
import { generate, isAboutData, REQUEST_TEMPLATES } from "./generator.ts";
import { OrdinaryValues } from "./values.ts";

it("serves every command that is not about data without an internal error", async () => {
  const random = new Random(41, 1);
  const values = new OrdinaryValues(random);
  const templates = REQUEST_TEMPLATES.filter((template) => !isAboutData(template));
  const failed: string[] = [];
  for (const template of templates) {
    const server = await openRespDoor({ shards: 1 });
    const client = new DiscardingClient(server.server.address.port);
    await client.send([generate(template, values, random)]);
    if (server.log.some(({ level }) => level === "error")) failed.push(template.words.join(" "));
    client.close();
    await server.close();
  }
  expect(templates.length).toBeGreaterThan(50);
  expect(failed).toEqual([]);
});
