/** What the doors say of the work that they begin: enough to find out who keeps the others waiting, and nothing of keys or values. */
import { expect, onTestFinished, test } from "vitest";
import type { TurnNotes } from "../../../src/foundation/scheduler/turn-watch.ts";
import { openHttpDoor } from "../http/http-fixture.ts";
import { openRespDoor } from "./resp-fixture.ts";

function noted(): TurnNotes & { readonly work: Set<string> } {
  const work = new Set<string>();
  const begins = (kind: string, name: string): void => void work.add(`${kind} ${name}`.trimEnd());
  return { work, begins, beginsDeferred: () => {}, endsDeferred: () => {}, progress: () => {} };
}

test("the Redis door names the commands that it begins and answers", async () => {
  const turns = noted();
  const resp = await openRespDoor({ turns });
  onTestFinished(() => resp.close());
  await resp.ask("SET", "secret", "value");
  await resp.ask("KEYS", "secret*");
  expect([...turns.work].toSorted()).toEqual([
    "command keys",
    "command set",
    "reply to keys",
    "reply to set",
  ]);
});

test("the HTTP door names routes, not paths", async () => {
  const turns = noted();
  const http = await openHttpDoor({ turns });
  onTestFinished(() => http.server.close());
  await http.fetch("/kv/secret");
  await http.fetch("/status?secret");
  expect([...turns.work]).toEqual(["GET /kv/*", "GET /status"]);
});
