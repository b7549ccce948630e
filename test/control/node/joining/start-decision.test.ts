/** Enumerates the inputs of the decision at the start, and checks its rules on all of them. */
// @tier main-compute
import { expect, test } from "vitest";
import { decideStart } from "../../../../src/control/node/joining/start-decision.ts";

/** Returns every combination of the values of `choices`. */
function combinations(choices) {
  return Object.entries(choices).reduce(
    (all, [name, values]) => all.flatMap((each) => values.map((value) => ({ ...each, [name]: value }))),
    [{}],
  );
}

const BOTH = [false, true];
const FOUND = ["unasked", "silent", "refused", "self", "no-cluster", "member", "foreign", "clone"];
const at = (address, roles) => FOUND.map((found) => ({ address, found, detail: `${found}-id`, ...roles }));
/** Up to two seeds, and an address of the past, each with every finding. */
const surveys = (was) =>
  combinations({
    first: [null, ...at("seed-1", { isSeed: true, was: null })],
    second: [null, ...at("seed-2", { isSeed: true, was })],
    past: [null, ...at("past", { isSeed: false, was })],
  }).map((addresses) => Object.values(addresses).filter((each) => each !== null));
const SITUATIONS = combinations({
  options: combinations({ bootstrap: ["auto", "never", "force"], bootstrapExpect: [0, 1, 3] }),
  isListed: BOTH,
  groupSeed: [null, "crema.example:7946"],
});

function* factsWithoutCluster() {
  for (const addresses of surveys("peer"))
    for (const unusedDirectories of [null, [], ["/state/node-7946"]])
      for (const situation of SITUATIONS) yield { ...situation, own: null, addresses, unusedDirectories };
}

const OWN_CLUSTERS = combinations({
  clusterId: ["own-id"],
  directory: ["default", "given", null],
  isOpen: BOTH,
  hasMoved: BOTH,
  size: ["alone", "few", "many"],
  history: ["current", "unknown", "superseded"],
  isConfirmed: BOTH,
  isListening: BOTH,
  claim: [null, { clusterId: "claim-id", address: "claimant" }],
}).filter(({ directory, isOpen, hasMoved, history, size, claim }) => {
  if (directory === null && (hasMoved || !isOpen)) return false;
  return isOpen ? history === "current" && (claim === null || size === "alone") : claim === null;
});

function* factsWithCluster() {
  const all = surveys("peer").filter((addresses) => addresses.length < 3);
  const moved = surveys("self").filter((addresses) => addresses.length < 3);
  const situations = SITUATIONS.filter(
    ({ options }) => options.bootstrap !== "never" && options.bootstrapExpect < 3,
  );
  for (const own of OWN_CLUSTERS)
    for (const addresses of own.hasMoved ? moved : all)
      for (const { options, isListed, groupSeed } of situations)
        yield { options, isListed, groupSeed, own, addresses, unusedDirectories: [] };
}

/** Checks `holds` on the decision for all `facts` to which the rule `applies`, of which there must be some. */
function check(all, applies, holds) {
  let count = 0;
  for (const facts of all) {
    if (!applies(facts)) continue;
    count++;
    const decision = decideStart(facts);
    if (!holds(decision, facts)) expect.fail(JSON.stringify({ decision, facts }));
  }
  expect(count).toBeGreaterThan(0);
}

const isForced = ({ options }) => options.bootstrap === "force";
const seedsWith = ({ addresses }, ...found) =>
  addresses.filter((each) => each.isSeed && found.includes(each.found));
const has = ({ addresses }, ...found) => addresses.some((each) => found.includes(each.found));
const isAlone = (facts) =>
  facts.addresses.every(({ isSeed, found }) => !isSeed || found === "self") &&
  (facts.groupSeed === null || facts.options.bootstrapExpect === 1);

test("a node founds exactly if it is forced, or has no past and no possible peer", () => {
  check(
    factsWithoutCluster(),
    () => true,
    ({ type }, facts) => {
      const { options, addresses, groupSeed, isListed, unusedDirectories } = facts;
      const mayLive = addresses.some(
        ({ was, found }) => was === "peer" && ["unasked", "silent"].includes(found),
      );
      const knowsCluster = has(facts, "member") || seedsWith(facts, "foreign").length > 0;
      const hasNameAsPeer = groupSeed !== null && options.bootstrapExpect === 0;
      const isFree =
        isListed && !mayLive && !knowsCluster && !hasNameAsPeer && unusedDirectories?.length === 0;
      return (
        type !== "resume" &&
        (type === "found") === (isForced(facts) || (options.bootstrap === "auto" && isFree))
      );
    },
  );
});

test("a node that holds a cluster founds none, and gives up its state only for a successor", () => {
  check(
    factsWithCluster(),
    () => true,
    ({ type }, { own }) => type !== "found" && (type !== "join" || own.history === "superseded"),
  );
});

test("a node whose seed belongs to another cluster serves neither, and names both ways out", () => {
  check(
    factsWithCluster(),
    (facts) => seedsWith(facts, "foreign").length > 0 && !facts.own.isConfirmed && !isForced(facts),
    ({ type, reason, staysClosed }, { own }) =>
      staysClosed === true ||
      (type === "refuse" &&
        (own.claim !== null ||
          /own-id.*foreign-id.*--seed of its own cluster.*empty --data-dir/.test(reason))),
  );
});

test("a returning node does not serve before it has asked its seeds", () => {
  check(
    factsWithCluster(),
    (facts) =>
      facts.own.directory !== null &&
      !facts.own.isConfirmed &&
      !isForced(facts) &&
      (!facts.isListed || seedsWith(facts, "unasked").length > 0),
    ({ type }) => type !== "resume",
  );
});

test("a member that a seed has confirmed goes on, whatever its other seeds are", () => {
  check(
    factsWithCluster(),
    ({ own }) => own.isOpen && own.isConfirmed && own.size === "many" && !own.isListening,
    ({ type }) => type === "resume",
  );
});

test("a founder beside an unused directory names it, and exits unless a seed may still bring a cluster", () => {
  check(
    factsWithoutCluster(),
    (facts) =>
      facts.unusedDirectories?.length > 0 &&
      !isForced(facts) &&
      decideStart({ ...facts, unusedDirectories: [] }).type === "found",
    ({ type, reason }, facts) =>
      type === (isAlone(facts) ? "refuse" : "wait") && reason.includes("--data-dir /state/node-7946"),
  );
});

test("a moved directory stays closed beside its original", () => {
  check(
    factsWithCluster(),
    (facts) => facts.own.hasMoved && !facts.own.isOpen && has(facts, "clone"),
    ({ type, staysClosed }) => type === "refuse" && staysClosed,
  );
});

test("a moved default directory that could serve alone stays closed until a possible peer shows a cluster", () => {
  check(
    factsWithCluster(),
    (facts) => {
      const { directory, hasMoved, isOpen, size } = facts.own;
      const isMet = has(facts, "member") || seedsWith(facts, "foreign").length > 0;
      return (
        directory === "default" &&
        hasMoved &&
        !isOpen &&
        size !== "many" &&
        !isMet &&
        !isAlone(facts) &&
        !isForced(facts)
      );
    },
    ({ staysClosed }) => staysClosed,
  );
});

test("a moved default directory that has always been alone serves only once a possible peer has confirmed it", () => {
  check(
    factsWithCluster(),
    (facts) => {
      const { directory, hasMoved, size, isConfirmed } = facts.own;
      return (
        directory === "default" &&
        hasMoved &&
        size === "alone" &&
        !isConfirmed &&
        !isAlone(facts) &&
        !isForced(facts)
      );
    },
    ({ type }) => type !== "resume",
  );
});

test("a disk that has moved resumes if it has no possible peer, needs a majority anyway, or was named by the user", () => {
  check(
    factsWithCluster(),
    (facts) => {
      const { hasMoved, history, isListening, claim, size, directory } = facts.own;
      const isQuiet =
        facts.isListed && !has(facts, "unasked", "foreign", "clone") && !isListening && claim === null;
      return (
        hasMoved &&
        history === "current" &&
        isQuiet &&
        (isAlone(facts) || size === "many" || directory === "given")
      );
    },
    ({ type }) => type === "resume",
  );
});

test("every lasting wait of a possible founder names the option that ends it", () => {
  check(
    factsWithoutCluster(),
    ({ options }) => options.bootstrap === "auto",
    ({ type, isBrief, reason }) => type === "found" || isBrief || /--bootstrap(-expect| force)/.test(reason),
  );
});
