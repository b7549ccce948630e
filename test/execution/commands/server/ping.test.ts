import { expect, test } from "vitest";
import { useDoor } from "../../../servers/redis/commands/use-door.ts";
import { Status } from "../../../support/resp-client.ts";

const use = useDoor();

test("PING answers PONG, or what it was given", async () => {
  expect(await use.ask("PING")).toEqual(new Status("PONG"));
  expect(await use.ask("ping x")).toBe("x");
});
