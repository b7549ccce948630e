/**
 * Compares every key of the source and of Crema, and the function libraries. Both may be in use: a key that differs is read
 * again after the follower has caught up, and counts as different only if it did not change on the source meanwhile.
 */
import xxhash from "xxhash-wasm";
import { DATABASES } from "../../../foundation/base/databases.ts";
import { isCheckpointKey } from "../../../foundation/base/import-keys.ts";
import { readCheckpoint } from "../checkpoint.ts";
import { untilApplied } from "../cut-over.ts";
import { keyLabel, quoted } from "../failures.ts";
import { Client } from "../resp/client.ts";
import type { Reply } from "../resp/reply-parser.ts";
import type { Selection } from "../selection.ts";
import { ownsKey, type Source } from "../source.ts";
import { filledDatabases, librariesOf } from "../source-contents.ts";
import { type Fingerprint, fingerprintOf, type Side } from "./fingerprint.ts";

const EXAMPLES_MAX = 20;
const SUSPECTS_MAX = 2_000;
const ROUNDS_MAX = 5;
/** Redis 5 and 6 replicate relative times, which begin when the importer receives them. */
const RELATIVE_TOLERANCE_MS = 60_000;

export class Verification {
  /** Keys of the source. One that SCAN returns twice counts twice. */
  keys = 0;
  differences = 0;
  /** Keys that were written too often to be compared. */
  changing = 0;
  readonly examples: string[] = [];
  readonly #source: Source;
  readonly #target: Client;
  readonly #selection: Selection;
  /** Set once a follower was found to be stopped. */
  #isStalled = false;

  constructor(source: Source, target: Client, selection: Selection) {
    this.#selection = selection;
    this.#source = source;
    this.#target = target;
  }

  async run(): Promise<void> {
    await this.#source.checkLinks();
    const { h64 } = await xxhash();
    const primaries = this.#source.primaries.map(
      ({ endpoint }) => new Client([endpoint], this.#target.session),
    );
    const first = primaries[0] as Client;
    const commands = (await first.call(
      "COMMAND",
      "INFO",
      "PEXPIRETIME",
      "HPEXPIRETIME",
      "FUNCTION",
    )) as Reply[];
    const [hasExpiryTimes = false, hasFieldExpiry = false, hasFunctions] = commands.map(
      (entry) => entry !== null,
    );
    const sideOf = (client: Client, isSource: boolean): Side => ({
      client,
      isSource,
      hasExpiryTimes: hasExpiryTimes || !isSource,
      hasFieldExpiry,
      hash: h64,
    });
    const filled = await sourceDatabases(primaries, this.#selection);
    for (const [database, keys] of filled)
      if (database >= DATABASES) this.#report(`database ${database} is missing on Crema`, keys);
    for (let database = 0; database < DATABASES; database++) {
      if (!this.#selection.includesDatabase(database)) continue;
      // An empty database may be one that the source does not have.
      const sources =
        database === 0 || filled.has(database)
          ? primaries.map((client) => sideOf(client.fork(database), true))
          : [];
      const target = sideOf(this.#target.fork(database), false);
      await this.#compareDatabase(sources, target);
      for (const { client } of [...sources, target]) client.close();
    }
    if (hasFunctions) await this.#compareLibraries(first);
    for (const client of primaries) client.close();
  }

  async #compareDatabase(sources: readonly Side[], target: Side): Promise<void> {
    const { database } = target.client;
    const sourceOf = (key: string): Side | undefined =>
      sources[this.#source.primaries.findIndex((primary) => ownsKey(primary, key))];
    const suspects = new Set<string>();
    const settle = async (): Promise<void> => {
      await this.#recheck([...suspects], sourceOf, target);
      suspects.clear();
    };
    for (const source of sources)
      for await (const keys of source.client.scan(["SCAN"], ...this.#selection.scanOptions)) {
        await Promise.all(
          keys.map(async (name) => {
            if (this.#selection.unsupportedName([database, name]) !== null)
              return this.#report(`${keyLabel(database, name)} is missing on Crema`);
            const [expected, actual] = await Promise.all([
              fingerprintOf(source, name),
              fingerprintOf(target, name),
            ]);
            if (difference(expected, actual, source) !== null) suspects.add(name);
          }),
        );
        this.keys += keys.length;
        if (suspects.size >= SUSPECTS_MAX) await settle();
      }
    await settle();
    for await (const keys of target.client.scan(["SCAN"], ...this.#selection.scanOptions)) {
      await Promise.all(
        keys.map(async (name) => {
          if (!isCheckpointKey(name) && (await sourceOf(name)?.client.call("EXISTS", name)) !== 1)
            suspects.add(name);
        }),
      );
      if (suspects.size >= SUSPECTS_MAX) await settle();
    }
    await settle();
  }

  async #recheck(
    suspects: readonly string[],
    sourceOf: (key: string) => Side | undefined,
    target: Side,
  ): Promise<void> {
    const readSource = async (key: string): Promise<Fingerprint | null> => {
      const source = sourceOf(key);
      return source === undefined
        ? { type: "none", digest: 0n, expiresAtMs: -1 }
        : await fingerprintOf(source, key);
    };
    /** The undecided keys, each with the number of consecutive rounds in which it differed and the source did not change. */
    let open = suspects.map((key) => ({ key, strikes: 0 }));
    for (let round = 0; round < ROUNDS_MAX && open.length > 0; round++) {
      const earlier = await Promise.all(open.map(({ key }) => readSource(key)));
      await this.#catchUp();
      const rest = await Promise.all(
        open.map(async ({ key, strikes }, at) => {
          const side = sourceOf(key) ?? target;
          const actual = await fingerprintOf(target, key);
          const [before = null, after] = [earlier[at], await readSource(key)];
          const found = difference(after, actual, side);
          if (found === null || difference(before, actual, side) === null) return [];
          if (difference(before, after, side) !== null) return [{ key, strikes: 0 }];
          // One round is not enough, since a key can change and change back.
          if (strikes === 0) return [{ key, strikes: 1 }];
          this.#report(`${keyLabel(target.client.database, key)} ${found}`);
          return [];
        }),
      );
      open = rest.flat();
    }
    this.changing += open.length;
  }

  /** Waits until a running follower has applied what the source holds now. */
  async #catchUp(): Promise<void> {
    for (const index of this.#source.primaries.keys()) {
      if (this.#isStalled || (await readCheckpoint(this.#target, index))?.phase !== "following") continue;
      this.#isStalled = !(await untilApplied(
        this.#target,
        index,
        (
          await this.#source.progressOf(index)
        ).offset,
      ));
      if (this.#isStalled)
        this.#target.session.notify(
          "the import is behind the source and does not advance; is --follow running?",
        );
    }
  }

  /** Libraries that only Crema has are no difference, since an import keeps them. */
  async #compareLibraries(source: Client): Promise<void> {
    const expected = await librariesOf(source);
    await this.#catchUp();
    const actual = await librariesOf(this.#target);
    for (const code of expected)
      if (!actual.includes(code))
        this.#report(`the library ${quoted(code.split("\n")[0] ?? "")} is missing or different on Crema`);
  }

  #report(text: string, count = 1): void {
    this.differences += count;
    if (this.examples.length < EXAMPLES_MAX) this.examples.push(text);
  }
}

/** Returns the number of keys in each selected database that is not empty, summed over all primaries. */
async function sourceDatabases(
  primaries: readonly Client[],
  selection: Selection,
): Promise<ReadonlyMap<number, number>> {
  const counts = new Map<number, number>();
  for (const client of primaries)
    for (const [database, keys] of await filledDatabases(client, selection))
      counts.set(database, keys + (counts.get(database) ?? 0));
  return counts;
}

/** How `actual` differs, as the end of a sentence; null if it does not. */
function difference(
  expected: Fingerprint | null,
  actual: Fingerprint | null,
  { hasExpiryTimes }: Side,
): string | null {
  if (expected === null || actual === null) return "keeps changing on Crema";
  if (expected.type !== actual.type) {
    if (actual.type === "none") return "is missing on Crema";
    return expected.type === "none"
      ? "exists only on Crema"
      : `is a ${actual.type} on Crema and a ${expected.type} on the source`;
  }
  if (expected.digest !== actual.digest) return "has a different value";
  const toleranceMs = hasExpiryTimes ? 0 : RELATIVE_TOLERANCE_MS;
  return Math.abs(expected.expiresAtMs - actual.expiresAtMs) > toleranceMs ? "has a different expiry" : null;
}
