import { expect, test } from "vitest";
import { compareDigests } from "../../../src/control/replica-check/majority.ts";
import { UNREADABLE } from "../../../src/requests/replica/replica-digest.ts";

/** One character for each of the nodes 0, 1, 2 and so on. A letter stands for a digest. */
const SPECIAL = { "-": null, "!": UNREADABLE };

test.each([
  ["aaa", "012", "", "equal", ""],
  ["aa", "0", "", "equal", ""],
  ["aa-", "012", "", "incomplete", ""],
  ["---", "012", "", "incomplete", ""],
  ["baa", "012", "", "differs", "0"],
  ["aa!", "012", "", "differs", "2"],
  ["bbaaa", "01234", "", "differs", "01"],
  ["b-aaa", "01234", "", "differs", "0"],
  ["baab", "012", "", "differs", "03"],
  ["abc", "012", "", "no-majority", ""],
  ["ab-", "012", "", "no-majority", ""],
  ["a!!", "012", "", "no-majority", ""],
  ["!!!", "012", "", "no-majority", ""],
  ["ab", "0", "", "no-majority", ""],
  ["aba", "01", "", "no-majority", ""],
  ["aab--", "01234", "", "no-majority", ""],
  ["aabb", "123", "012", "no-majority", ""],
])(
  "digests %s with voters %s and outgoing voters '%s': %s",
  (digests, voters, outgoing, outcome, differing) => {
    const replicas = [...digests].map((each, at) => ({
      nodeId: `${at}`,
      digest: each in SPECIAL ? SPECIAL[each] : each,
    }));
    expect(compareDigests({ voters: [...voters], votersOutgoing: [...outgoing] }, replicas)).toMatchObject({
      outcome,
      differing: [...differing],
    });
  },
);
