import { expect, test } from "vitest";
import { useDoor } from "../../../servers/redis/commands/use-door.ts";
import { Status } from "../../../support/resp-client.ts";

const use = useDoor();

test("TYPE is string for a key and none for an absent one", async () => {
  await use.ask("SET k v");
  expect(await use.ask("TYPE k")).toEqual(new Status("string"));
  expect(await use.ask("TYPE absent")).toEqual(new Status("none"));
});
