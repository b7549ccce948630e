/**
 * Bugs of eventual keyspaces.
 */
import type { Mutant } from "./mutant.ts";

const world = "eventual-keyspaces";

export const EVENTUAL_MUTANTS: readonly Mutant[] = Object.freeze([
  {
    name: "owners-hand-off-to-each-other",
    what: "A member hands off branches that it owns, and drops them although it has confirmed them to the other owner.",
    edits: [
      {
        file: "src/keyspaces/eventual/hand-off.ts",
        find: "(branch) => !collection.isOwn(branch)",
        replace: "(branch) => branch >= 0",
      },
      {
        file: "src/keyspaces/eventual/hand-off.ts",
        find: "isOwn ? [] : recordsOfBranch",
        replace: "recordsOfBranch",
      },
      {
        file: "src/keyspaces/eventual/hand-off.ts",
        find: " || collection.pledges(branch) !== pledges",
        replace: "",
      },
    ],
    world,
    caughtBy: ["eventual-copies"],
  },
  {
    name: "hand-off-confirmed-before-the-disk",
    what: "An owner confirms records that are only in its memory, and the sender deletes them from its disk.",
    edits: [
      {
        file: "src/keyspaces/eventual/receiving.ts",
        find: "taken === REFUSED || (await this.#whenStored(offer.id)) ? taken : FAILING",
        replace: "taken",
      },
    ],
    world,
    caughtBy: ["eventual-copies"],
  },
  {
    name: "failed-batch-forgotten",
    what: "Changes that the disk refused are not written again, and count as stored after the next batch.",
    edits: [
      {
        file: "src/keyspaces/eventual/keeping.ts",
        find: "    this.#waiting = new Map([...changes, ...this.#waiting]);\n",
        replace: "",
      },
    ],
    world,
    caughtBy: ["eventual-copies", "eventual-history"],
  },
  {
    name: "retry-gets-a-new-stamp",
    what: "A member stamps a client's put when it arrives, so that a retry is a second write.",
    edits: [
      {
        file: "src/library/eventual-api/local-keyspaces.ts",
        find: "const records = recordsOf(write);",
        replace:
          "const records = recordsOf({ ...write, stamp: source.eventual.replica.clock.next(source.clock.wallMs(), write.stamp) });",
      },
    ],
    world,
    caughtBy: ["eventual-once"],
  },
  {
    name: "last-attempt-decides-ambiguity",
    what: "A client reports the error of its last attempt, although an earlier one may have been applied.",
    edits: [
      {
        file: "src/library/eventual-api/member-calls.ts",
        find: "mayHaveChanged ||= failure.ambiguous;",
        replace: 'mayHaveChanged = failure.code === "CREMA_TOO_FEW_ANSWERS" && failure.ambiguous;',
      },
    ],
    world,
    caughtBy: ["eventual-refusals"],
  },
  {
    name: "unconfirmed-write-called-unchanged",
    what: "A write that too few members confirmed fails with ambiguous: false, although it stays.",
    edits: [
      {
        file: "src/keyspaces/eventual/consistency.ts",
        find: "ambiguous: !retryable,",
        replace: "ambiguous: false,",
      },
    ],
    world,
    caughtBy: ["eventual-refusals"],
  },
  {
    name: "no-last-hand-over",
    what: "A node ends in order without copying what only it holds.",
    edits: [
      {
        file: "src/control/node/lifecycle/eventual-hand-over.ts",
        find: "  node.eventual.seal();\n",
        replace: "  node.eventual.seal();\n  if (untilMs() > 0) return;\n",
      },
    ],
    world,
    caughtBy: ["eventual-history"],
  },
  {
    name: "write-ignores-held-stamps",
    what: "A write is stamped by the local clock, although its holders have reported a later value.",
    edits: [
      {
        file: "src/keyspaces/eventual/stamp-inquiries.ts",
        find: "laterTime(horizon, stamps.get(group) ?? TIME_ZERO)",
        replace: "horizon",
      },
    ],
    world: "eventual-clocks",
    caughtBy: ["eventual-order"],
  },
  {
    name: "beaten-write-keeps-its-stamp",
    what: "A write that was sent without an inquiry is acknowledged, although a holder has a later value.",
    edits: [
      {
        file: "src/keyspaces/eventual/stamp-inquiries.ts",
        find: "(!place.isOwn || needsOthers(consistency))",
        replace: "!place.isOwn && !needsOthers(consistency)",
      },
    ],
    world: "eventual-clocks",
    caughtBy: ["eventual-order"],
  },
  {
    name: "seen-write-is-stamped-again",
    what: "A confirmed write is stamped again if a holder has a later value, which may be a reaction to it.",
    edits: [
      {
        file: "src/keyspaces/eventual/eventual.ts",
        find: "return isComplete ? confirmed : confirmed.then(() => this.recheck(written, left));",
        replace: `if (demand.consistency === "none") return confirmed;
    const restamp = () => this.replica.write(id, key, value, expiresMs, this.#node.clock.wallMs());
    return confirmed.then(() => this.recheck(written, left).catch(() => this.spread(restamp(), group, left)));`,
      },
    ],
    world: "eventual-clocks",
    caughtBy: ["eventual-reactions"],
  },
  {
    name: "silent-holder-holds-nothing",
    what: "A write whose holders do not respond is stamped by the local clock, although another clock is known to be ahead.",
    edits: [
      {
        file: "src/keyspaces/eventual/stamp-inquiries.ts",
        find: "laterTime(held, ceiling ?? TIME_ZERO)",
        replace: "held",
      },
    ],
    world: "eventual-clocks",
    caughtBy: ["eventual-order"],
  },
  {
    name: "drop-by-the-local-clock",
    what: "A drop covers only the records that are older than the local clock.",
    edits: [
      {
        file: "src/library/eventual-api/preparing.ts",
        find: "Math.max(nowMs, latestMs) + 1",
        replace: "nowMs + 1",
      },
    ],
    world: "eventual-clocks",
    caughtBy: ["eventual-order"],
  },
] satisfies readonly Mutant[]);
