/**
 * What one client has asked for with CLIENT TRACKING, and what it is told. It is never told to forget a key before it has the answer that it
 * may keep: the answer may come from a leader elsewhere, later than the news of the next change. Nor is it told of its own write before the answer to that.
 */

import { type CommandFacts, forEachKey, hasKeys } from "../../../execution/commands/command-facts.ts";
import { keyStart } from "../../../foundation/base/databases.ts";
import type { RequestApi } from "../../../requests/contracts/request-api.ts";
import { HeardWrites } from "./heard-writes.ts";
import { OwnWrites } from "./own-writes.ts";
import type { ForgetCause, KeepingClient, TrackingTable } from "./tracking-table.ts";

/** A request, as far as it matters here. */
export interface TrackedRequest {
  readonly spec: CommandFacts;
  readonly args: readonly string[];
}

export interface TrackingWishes {
  /** Changes of all keys that begin with one of the prefixes, whether they were read or not; null: of what was read. */
  readonly prefixes: readonly string[] | null;
  /** `in`: only what is read right after CLIENT CACHING YES. `out`: all but what is read after CLIENT CACHING NO. */
  readonly opt: "in" | "out" | null;
  /** The client that is told instead; 0: this one. */
  readonly redirect: number;
  /** Nothing is told of what the client itself has changed. */
  readonly noLoop: boolean;
}

/** Sends what a client is told: that it should forget `keys`; null: everything. False: nobody is there to hear it. */
export type TellForget = (keys: readonly string[] | null) => boolean;

/** What CLIENT CACHING has said counts for the next command but these: for all of a transaction. */
const KEEPS_CACHING: ReadonlySet<string> = new Set(["client", "multi", "exec"]);

/** Changes that are noted while scripts are under way. Beyond, whatever these have read counts as changed. */
const OVERHEARD_MAX = 10_000;

/** A write that is not answered yet, and what is told behind its answer. */
interface OpenWrite {
  /** null: it may change any. */
  keys: Set<string> | null;
  /** null: everything is to be forgotten. */
  held: string[] | null;
}

export class ClientTracking implements KeepingClient {
  readonly wishes: TrackingWishes;
  /** Through which the client writes. */
  readonly shardApi: RequestApi;
  /** null: it does not mind to hear of its own changes. */
  readonly #ownWrites: OwnWrites | null;
  readonly #client: number;
  readonly #table: TrackingTable;
  readonly #tell: TellForget;
  /** What CLIENT CACHING has said about the next request; null: nothing. */
  caching: boolean | null = null;
  /** The client that should hear of it is gone. */
  isBroken = false;
  /** Reads that are not answered yet, by what answers them: themselves, or the EXEC of their transaction. */
  readonly #reading = new Map<TrackedRequest, TrackedRequest[]>();
  /** Keys of these, and how many of them read each. */
  readonly #keysRead = new Map<string, number>();
  /** Those that have changed since. */
  readonly #changed = new Set<string>();
  #allChanged = false;
  /** By what answers them, oldest first. */
  readonly #writing = new Map<TrackedRequest, OpenWrite>();
  /** Unanswered scripts whose reads are kept, each with what answers it. */
  readonly #scripts = new Map<TrackedRequest, TrackedRequest>();
  /** Keys that have changed since there were none: what a script reads is known only when it is over. */
  readonly #overheard = new Set<string>();
  /** The keys of unanswered reads that may block, by what answers them. They are invalidated behind the reply, so that it is not cached. */
  readonly #blockingKeys = new Map<TrackedRequest, string[]>();
  /** Below its prefixes much may change at once: what does in one turn is told together. */
  #told: string[] = [];

  constructor(
    client: number,
    wishes: TrackingWishes,
    table: TrackingTable,
    tell: TellForget,
    shardApi: RequestApi,
  ) {
    this.wishes = wishes;
    this.#client = client;
    this.#table = table;
    this.#tell = tell;
    this.#ownWrites = wishes.noLoop ? new OwnWrites(shardApi, (key) => this.#forget(key)) : null;
    this.shardApi = this.#ownWrites ?? new HeardWrites(shardApi, table, () => this.forgetAll());
  }

  get prefixes(): readonly string[] {
    return this.wishes.prefixes ?? [];
  }

  /** `request` is about to run; its answer comes with that of `answering`. */
  starts(request: TrackedRequest, answering = request): void {
    const { spec } = request;
    if (mayWrite(spec)) this.#writes(request, answering);
    if (!mayBeKept(request)) {
      if (
        hasKeys(spec) &&
        spec.flags.includes("readonly") &&
        this.wishes.prefixes === null &&
        this.#isKept()
      ) {
        const keys = this.#blockingKeys.get(answering) ?? [];
        forEachKey(spec, request.args, (key) => keys.push(key));
        this.#blockingKeys.set(answering, keys);
      }
      if (answering === request && !KEEPS_CACHING.has(spec.name)) this.caching = null;
      return;
    }
    const isKept = this.#isKept();
    if (answering === request) this.caching = null;
    if (!isKept) return;
    if (spec.group === "scripting") {
      if (this.wishes.prefixes === null) this.#scripts.set(request, answering);
      return;
    }
    const reads = this.#reading.get(answering);
    if (reads === undefined) this.#reading.set(answering, [request]);
    else reads.push(request);
    forEachKey(spec, request.args, (key) => {
      this.#keysRead.set(key, (this.#keysRead.get(key) ?? 0) + 1);
      if (this.wishes.prefixes === null) this.#table.remember(key, this.#client);
    });
  }

  /** Whether it has to know what the script of `request` reads. */
  follows(request: TrackedRequest): boolean {
    return this.#scripts.has(request);
  }

  /** Before such a script is answered. null: it may have read any key. */
  scriptHasRead(keys: ReadonlySet<string> | null): void {
    if (keys === null) this.forgetAll();
    for (const key of keys ?? []) {
      if (this.#overheard.has(key) || this.#overheard.size === OVERHEARD_MAX) this.#forget(key);
      else this.#table.remember(key, this.#client);
    }
  }

  overhears(key: string): void {
    if (this.#scripts.size > 0 && this.#overheard.size < OVERHEARD_MAX) this.#overheard.add(key);
  }

  /** The answer of `request` is written. */
  answered(request: TrackedRequest): void {
    if (request.spec.name === "exec") this.caching = null;
    this.#readsAnswered(request);
    const blockingKeys = this.#blockingKeys.get(request);
    if (this.#blockingKeys.delete(request)) this.#send([...new Set(blockingKeys)]);
    const write = this.#writing.get(request);
    if (write === undefined) return;
    this.#writing.delete(request);
    this.#scriptsAnswered(request);
    if (write.held === null) this.#tellAll();
    else for (const key of write.held) this.#tellOne(key);
    // With the answer: the client may look into its cache as soon as it has that.
    if (this.#told.length > 0) this.#tellTurn();
  }

  /** Answers come in the order of the requests, so these scripts are the first. */
  #scriptsAnswered(request: TrackedRequest): void {
    for (const [script, answering] of this.#scripts) {
      if (answering !== request) return;
      this.#scripts.delete(script);
    }
    this.#overheard.clear();
  }

  #writes({ spec, args }: TrackedRequest, answering: TrackedRequest): void {
    const write = this.#writing.get(answering) ?? { keys: new Set<string>(), held: [] };
    this.#writing.set(answering, write);
    // A script may change keys that it does not name.
    if (!hasKeys(spec) || spec.group === "scripting") write.keys = null;
    else forEachKey(spec, args, (key) => write.keys?.add(key));
  }

  /**
   * The last write that may have changed `key`, or everything (null). News wait for that one and not for later ones, or a client that
   * always has one under way would never hear them.
   */
  #lastWriteOf(key: string | null): OpenWrite | null {
    let last: OpenWrite | null = null;
    for (const write of this.#writing.values())
      if (write.keys === null || (key !== null && write.keys.has(key))) last = write;
    return last;
  }

  #readsAnswered(request: TrackedRequest): void {
    const reads = this.#reading.get(request);
    if (reads === undefined) return;
    this.#reading.delete(request);
    const stale = new Set<string>();
    for (const { spec, args } of reads) forEachKey(spec, args, (key) => this.#wasRead(key, stale));
    if (this.#allChanged) this.#send(null);
    else if (stale.size > 0) this.#send([...stale]);
    if (this.#reading.size === 0) this.#allChanged = false;
  }

  /** One read of `key` less is unanswered; adds it to `stale` if it has changed meanwhile. */
  #wasRead(key: string, stale: Set<string>): void {
    const others = (this.#keysRead.get(key) ?? 1) - 1;
    if (others > 0) this.#keysRead.set(key, others);
    else this.#keysRead.delete(key);
    if (!this.#changed.has(key)) return;
    stale.add(key);
    if (others === 0) this.#changed.delete(key);
  }

  /** `key` has changed. */
  forget(key: string, cause: ForgetCause): boolean {
    // A new expiry has no revision, so nobody knows whose it is.
    const isForeign =
      cause === "room" ||
      this.#ownWrites === null ||
      (cause !== "expiry" && this.#ownWrites.isForeign(key, cause));
    if (isForeign) this.#forget(key);
    return isForeign;
  }

  #forget(key: string): void {
    const write = this.#lastWriteOf(key);
    if (write === null) this.#tellOne(key);
    else write.held?.push(key);
  }

  #tellOne(key: string): void {
    if (this.#keysRead.has(key)) {
      // Told behind the answer, which may be from before.
      this.#changed.add(key);
      return;
    }
    if (this.wishes.prefixes === null) {
      this.#send([key]);
      return;
    }
    if (this.#told.length === 0) setImmediate(() => this.#tellTurn());
    this.#told.push(key);
  }

  /** Anything may have changed. */
  forgetAll(): void {
    const write = this.#lastWriteOf(null);
    if (write === null) this.#tellAll();
    else write.held = null;
  }

  #tellAll(): void {
    this.#allChanged = this.#reading.size > 0;
    this.#told = [];
    this.#send(null);
  }

  #tellTurn(): void {
    const told = [...new Set(this.#told)];
    this.#told = [];
    for (const prefix of this.prefixes) {
      const keys = told.filter((key) => key.startsWith(prefix, keyStart(key)));
      if (keys.length > 0) this.#send(keys);
    }
  }

  #send(keys: readonly string[] | null): void {
    this.isBroken = !this.#tell(keys);
  }

  #isKept(): boolean {
    const { opt } = this.wishes;
    if (opt === "in") return this.caching === true;
    return opt === null || this.caching !== false;
  }
}

/** Whether it may change keys, and is answered soon: who waits for another client hears meanwhile of what that one does. */
function mayWrite({ flags, group }: CommandFacts): boolean {
  // One that only reads counts, too: it is not known before which keys its answer depends on.
  if (group === "scripting") return true;
  return flags.includes("write") && !flags.includes("blocking");
}

/** Whether its answer follows from keys. That of a read that waits does not: news of its keys must not wait with it. */
function mayBeKept({ spec, args }: TrackedRequest): boolean {
  if (!hasKeys(spec)) return false;
  return spec.group === "scripting" || (spec.flags.includes("readonly") && spec.mayWait?.(args) !== true);
}
