/** Requests of Redis clients: valid ones come back as they were, and the cuts between chunks never change a result. */

import { deepStrictEqual } from "node:assert";
import { argumentsAt } from "../../../src/execution/resp/request-scan.ts";
import { RespRequestParser } from "../../../src/execution/resp/resp-request-parser.ts";
import type { ArgumentBytes } from "../../../src/foundation/base/argument-bytes.ts";
import { shown, survives } from "../inputs/checks.ts";
import { bytesOf, Dice } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const WORDS = [
  "*",
  "$",
  "\r",
  "\n",
  "\r\n",
  "*0\r\n",
  "*-1\r\n",
  "*250000\r\n",
  "$16777216\r\n",
  "$-1\r\n",
  "'",
  '"',
  "\\x4",
  " ",
];

/** `byBytes`: small requests are deferred, declined, or taken as offsets and read from these. */
function parsed(input: string, chunks: readonly Buffer[], byBytes = false) {
  return survives("RESP", input, null, () => {
    const requests: string[][] = [];
    let offers = 0;
    const takeBytes = (args: ArgumentBytes) => {
      if (++offers % 3 === 0) return "deferred";
      if (requests.length % 2 === 1) return "declined";
      args.readText();
      requests.push(argumentsAt(args.text, args.offset - args.textStart));
      return "taken";
    };
    const parser = new RespRequestParser(
      (args) => requests.push([...args]),
      undefined,
      byBytes ? takeBytes : null,
    );
    let error: string | null = null;
    for (const chunk of chunks) error = parser.push(chunk);
    while (parser.deferredBytes > 0) error = parser.push(new Uint8Array(0));
    return { requests, error };
  });
}

const SMALL_LIMITS = { argumentsMax: 15, bulkBytesMax: 1_000, lineBytesMax: 65_536, requestBytesMax: 200 };

/** As a server parses, which skips a request beyond its limits. */
function parsedWithSkips(input: string, chunks: readonly Buffer[]) {
  return survives("RESP", input, null, () => {
    const requests: unknown[] = [];
    const take = (request: unknown) => requests.push(request);
    const parser = new RespRequestParser(take, SMALL_LIMITS, null, { onLong: take, onSkipped: take });
    return { requests, error: chunks.map((chunk) => parser.push(chunk)).at(-1) ?? null };
  });
}

export const target: Target = {
  name: "resp",
  weight: 1,
  quickSeeds: 20,
  run(seed) {
    const dice = new Dice(seed);
    const requests = dice.list(8, () => [
      "set",
      ...dice.list(20, () => dice.bytes(dice.oneIn(30) ? 9_000 : 30)),
    ]);
    const hex = (arg: string) => bytesOf(arg).toString("hex").replace(/../g, "\\x$&");
    const valid = requests
      .map((args) =>
        dice.oneIn(3) && args.join("").length < 1_000
          ? `${args.map((arg) => `"${hex(arg)}"`).join(" ")}\r\n`
          : `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`,
      )
      .join("");
    deepStrictEqual(parsed(valid, dice.chunks(valid)), { requests, error: null });
    deepStrictEqual(parsed(valid, dice.chunks(valid), true), { requests, error: null });
    deepStrictEqual(parsedWithSkips(valid, dice.chunks(valid)).requests.length, requests.length);
    for (let left = 50; left > 0; left--) {
      const input = dice.mutate(valid, WORDS);
      deepStrictEqual(
        parsedWithSkips(input, dice.chunks(input)),
        parsedWithSkips(input, [bytesOf(input)]),
        `cuts change the skipping of ${shown(input)}`,
      );
      deepStrictEqual(
        parsed(input, dice.chunks(input), true),
        parsed(input, [bytesOf(input)]),
        `offsets change ${shown(input)}`,
      );
      deepStrictEqual(
        parsed(input, dice.chunks(input)),
        parsed(input, [bytesOf(input)]),
        `cuts change ${shown(input)}`,
      );
    }
  },
};
