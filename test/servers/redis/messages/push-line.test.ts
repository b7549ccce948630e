/** What a client is sent without having asked, in its place between the answers. */
import { beforeEach, expect, test } from "vitest";
import { PushLine } from "../../../../src/servers/redis/messages/push-line.ts";

const LIMITS = { pushedBytesMax: 100, pushedBytesLate: 50, pushedLateMs: 60_000 };

class Connection {
  writesInPart = false;
  outputBytes = 0;
  written: string[] = [];
  overflows = 0;

  setHeldPushBytes(): void {}

  writePush(text: string): void {
    this.written.push(text);
  }

  overflow(): void {
    this.overflows++;
  }
}

let connection: Connection;
let line: PushLine;

beforeEach(() => {
  connection = new Connection();
  line = new PushLine(connection, LIMITS);
});

test("a message waits for the end of an answer that is written in part", () => {
  connection.writesInPart = true;
  for (const text of ["a", "b"]) line.push(text);
  expect(connection.written).toEqual([]);
  connection.writesInPart = false;
  line.resume();
  line.push("c");
  expect(connection.written).toEqual(["a", "b", "c"]);
});

test("a message comes behind the answer that it is held for", () => {
  line.hold();
  line.push("a");
  line.resume();
  expect(connection.written).toEqual([]);
  line.release("subscribed");
  expect(connection.written).toEqual(["subscribed", "a"]);
});

test("a client for which too much waits is closed, also where it has not been written yet", () => {
  connection.outputBytes = 60;
  line.push("x".repeat(30));
  expect(connection.overflows).toBe(0);
  connection.writesInPart = true;
  line.push("x".repeat(41));
  expect(connection.overflows).toBe(1);
});
