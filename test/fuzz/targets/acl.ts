/** ACL rules and files: errors are values, and a file that was accepted can be written and read again as the same users. */
import { deepStrictEqual } from "node:assert";
import { formatAclFile, parseAclFile } from "../../../src/execution/access/acl-file.ts";
import { Rights } from "../../../src/execution/access/rights.ts";
import { User } from "../../../src/execution/access/user.ts";
import { survives } from "../inputs/checks.ts";
import { Dice } from "../inputs/dice.ts";
import type { Target } from "../target.ts";

const RIGHTS = new Rights([
  { name: "get", categories: ["read"] },
  { name: "set", categories: ["write"] },
]);
const RULES =
  `on off nopass resetpass reset >secret #${"a".repeat(64)} ~* ~a* ~*a*a*b ~[a-c]?\\* %R~b* %W~c %RW~d allkeys resetkeys
  &c* allchannels resetchannels +@all -@all +@read -@write +get -set +get|a allcommands nocommands
  (+get) (~e*) () clearselectors`.split(/\s+/);
RULES.push("(+set ~f* &g)", "(%R~h +get|i allchannels)");
const WORDS = [
  ...RULES,
  ..." \t\r\n#*[\\|()%~<!\0",
  " # ",
  "\xef\xbb\xbf",
  "\xff\xfe",
  "\xfe\xff",
  "\xc2\xa0",
  "user ",
  "__proto__",
  "*a",
];

function checkRoundTrip(users: readonly User[]): void {
  const again = parseAclFile(formatAclFile(users), RIGHTS);
  deepStrictEqual(
    { errors: again.errors, users: again.users.map(String) },
    { errors: [], users: users.map(String) },
  );
}

export const target: Target = {
  name: "acl",
  weight: 1,
  quickSeeds: 20,
  run(seed) {
    const dice = new Dice(seed);
    const valid = dice
      .list(4, (at) => `user u${at} ${dice.list(12, () => dice.pick(RULES)).join(" ")}\n`)
      .join("");
    for (let left = 30; left > 0; left--) {
      const file = dice.mutate(valid, WORDS);
      survives("ACL file", file, null, () => {
        const { users, errors } = parseAclFile(file, RIGHTS);
        if (errors.length === 0) checkRoundTrip(users);
      });
      const rules = dice.list(8, () =>
        dice.oneIn(2) ? dice.pick(RULES) : dice.mutate(dice.pick(RULES), WORDS),
      );
      survives("ACL rules", rules.join(" , "), null, () => {
        const user = new User("u", RIGHTS);
        for (const rule of rules) user.apply(rule);
        user.mayRead("a".repeat(200));
        user.mayHear("c".repeat(200), dice.oneIn(2));
        checkRoundTrip([user]);
      });
    }
  },
};
