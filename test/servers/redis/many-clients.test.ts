/**
 * Many clients that send many requests at the same time. What is counted is how many are begun between two turns of the event loop.
 */
import { expect, test } from "vitest";
import { encodeRequest, OK } from "../../support/resp-client.ts";
import { useDoor } from "./commands/use-door.ts";
import { useTurnCounter } from "./turn-counter.ts";

const CLIENTS = 20;
const REQUESTS = 1_500;
/** About 20 ms of work. */
const PER_TURN_MAX = 4_000;

const use = useDoor({ answers: "at-once" });
const loop = useTurnCounter();

test("requests of many pipelines are begun in many turns, and a short one does not wait for the long ones", async () => {
  const clients = await Promise.all(Array.from({ length: CLIENTS }, () => use.connect()));
  const short = await use.connect();
  // A connection is accepted in a turn of its own.
  await Promise.all([...clients, short].map((client) => client.ask("PING")));
  const beganIn = new Map<number, number>();
  let began = 0;
  let shortWaitedFor = 0;
  use.door.failWith((what) => {
    began++;
    beganIn.set(loop.turn, (beganIn.get(loop.turn) ?? 0) + 1);
    if ("key" in what && what.key === "short") shortWaitedFor = began;
    return null;
  });
  const pipeline = encodeRequest("SET", "k", "v").repeat(REQUESTS);
  for (const client of clients) client.write(pipeline);
  expect(await short.ask("GET", "short")).toBeNull();
  for (const client of clients)
    for (let at = 0; at < REQUESTS; at++) expect(await client.reply()).toEqual(OK);
  expect(began).toBe(CLIENTS * REQUESTS + 1);
  expect(Math.max(...beganIn.values())).toBeLessThan(PER_TURN_MAX);
  expect(shortWaitedFor).toBeLessThan(2 * PER_TURN_MAX);
});
