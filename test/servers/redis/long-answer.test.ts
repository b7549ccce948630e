import { expect, it } from "vitest";
import {
  mapForm,
  pairsForm,
  placesForm,
  plainForm,
  type ReplyForm,
  scoresForm,
  setForm,
} from "../../../src/execution/commands/replies/reply-forms.ts";
import { RespWriter } from "../../../src/execution/resp/resp-writer.ts";
import { LongAnswer } from "../../../src/servers/redis/long-answer.ts";
import type { Request } from "../../../src/servers/redis/request.ts";

const FORMS: Readonly<Record<string, ReplyForm>> = {
  mapForm,
  pairsForm,
  placesForm,
  plainForm,
  scoresForm,
  setForm,
};
const ITEMS = Array.from({ length: 30_000 }, (_, n) => (n % 2 === 0 ? `m${n}` : n / 4));
const WHOLE = ITEMS.map((item) => (typeof item === "number" ? Math.floor(item) : item));

it.each(Object.keys(FORMS).flatMap((name) => [2, 3].map((version) => [name, version] as const)))(
  "a long answer as %s is written in parts as at once, in RESP%i",
  (name, version) => {
    const form = FORMS[name] as ReplyForm;
    const value = name === "scoresForm" || name === "placesForm" ? ITEMS : WHOLE;
    const [atOnce, inParts] = [new RespWriter(), new RespWriter()];
    atOnce.version = inParts.version = version as 2 | 3;
    form(atOnce, value);
    const answer = LongAnswer.of({ form, value } as unknown as Request);
    let parts = 1;
    while (answer?.writeSome(inParts, Number.POSITIVE_INFINITY) === false) parts++;
    expect(parts).toBe(3);
    expect(inParts.take()).toEqual(atOnce.take());
  },
);
