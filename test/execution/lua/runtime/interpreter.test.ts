import { expect, it } from "vitest";
import { Interpreter } from "../../../../src/execution/lua/runtime/interpreter.ts";

/** Returns the limit that `pay` reaches, or else the bytes that are left, and in both cases the steps that are left. */
function outcomeOf(steps, bytes, pay, isMetered = true) {
  const interpreter = new Interpreter();
  interpreter.reset({ steps, bytes, isMetered }, 0);
  try {
    pay(interpreter);
    return `${interpreter.bytes} bytes, ${interpreter.steps} steps`;
  } catch ({ message }) {
    return `${message}, ${Math.max(-1, interpreter.steps)} steps`;
  }
}

const TEXTS = [40, 0, 130, 63, 64].map((length) => "x".repeat(length));

it.each([
  { name: "an object with a metered part", parts: [130, 100], pay: (lua) => lua.allocate(130, 100) },
  {
    name: "a list of texts",
    parts: TEXTS.map(({ length }) => length),
    pay: (lua) => lua.allocateTexts(TEXTS),
  },
])("$name reaches the same limit as its parts one by one", ({ parts, pay }) => {
  const paySingly = (lua) => {
    for (const part of parts) lua.allocate(part);
  };
  for (let steps = 0; steps <= 4; steps++)
    for (let bytes = 0; bytes <= 300; bytes++)
      expect(outcomeOf(steps, bytes, pay)).toBe(outcomeOf(steps, bytes, paySingly));
});

it("an unmetered script does not pay the metered part", () => {
  expect(outcomeOf(5, 130, (lua) => lua.allocate(130, 100), false)).toBe("0 bytes, 3 steps");
});
