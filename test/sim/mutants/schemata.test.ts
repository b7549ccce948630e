import { runInNewContext } from "node:vm";
import { expect, test } from "vitest";
import { schemataOf } from "./schemata.ts";

const SOURCE = `
  // Offsets count code units: § →
  const BASE = 100;
  const twice = (value) => value * 2;
  class Sum {
    of(values) {
      const doubled = values.map((value) => twice(value + 0));
      return BASE + doubled[0] + doubled[1];
    }
  }
  new Sum().of([1, 2]);`;

test("each switch enables exactly the edits of its mutant, and an edit outside a function gets none", () => {
  const edit = (find, replace) => ({ file: "sum.ts", find, replace });
  const mutants = [
    { name: "expression", edits: [edit("* 2", "* 3")] },
    { name: "block", edits: [edit("BASE +", "BASE -")] },
    { name: "several", edits: [edit("+ 0", "+ 1"), edit(" + doubled[1]", ""), edit("* 2", "* 5")] },
    { name: "constant", edits: [edit("* 2", "* 7"), edit("= 100", "= 0")] },
  ];
  const { files, names } = schemataOf(mutants, () => SOURCE);
  expect([...names]).toEqual(["expression", "block", "several"]);
  const results = [undefined, ...names, "constant"].map((activeMutant) =>
    runInNewContext(files.get("sum.ts"), { activeMutant }),
  );
  expect(results).toEqual([106, 109, 102, 110, 106]);
});
