/**
 * In this scenario, one wall clock after another jumps, and its member writes eventual keyspaces that lie on some or all of five
 * members. Members and a client then replace or delete those keys, or drop the keyspace, at every consistency level. The writes
 * of a key never overlap, so the checker `eventual-order` requires that the last confirmed one stays, whatever the clocks say.
 *
 * Before that, members and the client replace or delete values as soon as they read or watch them, while the put may still wait for its
 * confirmations. The checker `eventual-reactions` requires that the value does not return.
 */
import { CremaError } from "../../foundation/base/errors.ts";
import type { Consistency } from "../../keyspaces/eventual/consistency.ts";
import { REPAIR_INTERVAL_MS } from "../../keyspaces/eventual/repair.ts";
import { EventualKeyspace } from "../../library/eventual-api/eventual-keyspace.ts";
import type { KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import { Keyspaces } from "../../library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../library/eventual-api/local-keyspaces.ts";
import type { FleetLife } from "../machine.ts";
import { clientProgram } from "../program.ts";
import type { Scenario } from "../scenarios/scenario.ts";
import type { ScenarioWorld } from "../scenarios/scenario-world.ts";
import { KeyspaceBooks } from "./keyspace-books.ts";
import { contentsOf } from "./keyspace-workload.ts";

const NODES = 5;
const KEYS = 30;
const REPLICAS = [1, 2, 3, 3, 3, "all"] as const;
/** The clock errors lie both below and above the largest difference that a hybrid clock adopts from a peer. */
const SKEWS_MS = [120_000, 120_000, -120_000, 20_000, 3_600_000];
/** This error is too small to count as a fast clock, so only the inquiry of a write reveals a later value. */
const SMALL_SKEW_MS = 90;
const LEVELS: readonly Consistency[] = ["none", "none", "none", "one", "quorum", "each-quorum", "all"];
/** What happens between the first and the second write of the keys. */
const TWISTS = ["nothing", "clock corrected", "writer cut off", "keys move", "drop"] as const;
type Twist = (typeof TWISTS)[number] | "small error" | `reactions on ${number | "all"}`;
/** The invariant of each checker. */
const RULES = {
  "eventual-order": "a confirmed write is not beaten by a value that its replicas already held",
  "eventual-reactions": "a confirmed write is not undone by a value that its author had read or watched",
} as const;
/** The largest extra delay of a member's messages, which lets a reaction overtake the confirmations of a put. */
const SLOW_MS_MAX = 40;
const READ_PAUSE_MS = 5;
const CALL_LIMIT_MS = 30_000;
const WHOLE_LIMIT_MS = 120_000;

export const eventualClocks: Scenario = {
  name: "eventual-clocks",
  meaning:
    "wall clocks jump while eventual keyspaces lie on some members: the last confirmed write of a key stays",
  storage: "either",
  shards: [1],
  async run(world) {
    await world.found(NODES, () => ({ deadGraceMs: 600_000 }));
    const client = clientProgram(world.fleet, world.livingSeeds()).source;
    await finish(world, client.connect(CALL_LIMIT_MS));
    // These rounds come first, because a hybrid clock stays ahead after a large error.
    for (const replicas of ["all", 3] as const)
      await new Round(world, `reactions on ${replicas}`).runWithReactions(client.keyspaces, replicas);
    await new Round(world, "small error").runWithSmallError();
    // The linearizable workload shows that shards ignore the jump. One round is enough for that.
    world.workload.start();
    for (const twist of world.random.shuffle([...TWISTS])) {
      await new Round(world, twist).run(client.keyspaces);
      world.workload.stop();
    }
  },
};

/** One round of the scenario. It sets one clock wrong, and uses a new keyspace that is named after its twist. */
class Round {
  readonly #world: ScenarioWorld;
  readonly #twist: Twist;
  readonly #books = new KeyspaceBooks();
  readonly #keys = Array.from({ length: KEYS }, (_, at) => `key${at}`);

  constructor(world: ScenarioWorld, twist: Twist) {
    this.#world = world;
    this.#twist = twist;
  }

  async run(client: KeyspaceApi): Promise<void> {
    const world = this.#world;
    const twist = this.#twist;
    const { lives, network } = world.fleet;
    const wrong = world.pick(lives);
    const other = world.pick(lives.filter((life) => life !== wrong));
    await this.#configure(other);
    await world.pass(world.drawMs(3 * REPAIR_INTERVAL_MS));
    wrong.process.wallSkewMs = world.pick(SKEWS_MS);
    world.say(`${twist}: the wall clock of ${wrong.name} is off by ${wrong.process.wallSkewMs} ms`);
    const first = apiOf(wrong.process.wallSkewMs > 0 ? wrong : other);
    await finish(world, Promise.all(this.#keys.map((key) => this.#write(first, key, "first", "all"))));

    let writers = [client, ...lives.map(apiOf)];
    if (twist === "clock corrected") wrong.process.wallSkewMs = 0;
    if (twist === "keys move" || twist === "writer cut off") await world.pass(REPAIR_INTERVAL_MS);
    if (twist === "keys move") await this.#configure(other);
    if (twist === "writer cut off") {
      for (const life of lives) if (life !== other) network.partition(other.address, life.address);
      writers = [apiOf(other)];
    }
    if (twist === "drop") await this.#drop(world.pick(writers));
    const second = (key: string): Promise<void> =>
      this.#write(world.pick(writers), key, world.pick(["second", null]), world.pick(LEVELS));
    await finish(world, Promise.all(this.#keys.filter(() => world.random.nextBelow(4) > 0).map(second)));

    network.heal();
    wrong.process.wallSkewMs = 0;
    await world.whole("the cluster is healthy with wrong clocks", WHOLE_LIMIT_MS);
    await world.pass(2 * REPAIR_INTERVAL_MS);
    await this.#check("eventual-order");
  }

  /** Writes each key twice in quick succession. The keys take turns, so that a member does not learn the fast clock from another key. */
  async runWithSmallError(): Promise<void> {
    const world = this.#world;
    const { lives } = world.fleet;
    const wrong = world.pick(lives);
    await this.#configure(wrong, world.pick([2, 3]));
    wrong.process.wallSkewMs = SMALL_SKEW_MS;
    for (const key of this.#keys) {
      const second = (): Promise<void> =>
        this.#write(apiOf(world.pick(lives)), key, world.pick(["second", null]), world.pick(LEVELS));
      await finish(world, this.#write(apiOf(wrong), key, "first", "all").then(second));
    }
    wrong.process.wallSkewMs = 0;
    await world.pass(2 * REPAIR_INTERVAL_MS);
    await this.#check("eventual-order");
  }

  /** Puts each key once. One program for each key replaces or deletes the value when it sees it. */
  async runWithReactions(client: KeyspaceApi, replicas: number | "all"): Promise<void> {
    const world = this.#world;
    const { lives, network } = world.fleet;
    const programs = [client, ...lives.map(apiOf)];
    const wrong = world.pick(lives);
    await this.#configure(wrong, replicas);
    const watchers = new Map<string, KeyspaceApi>();
    const reactions: Promise<void>[] = [];
    const react = (api: KeyspaceApi, key: string): void => {
      watchers.delete(key);
      reactions.push(this.#write(api, key, world.pick(["second", null]), world.pick(LEVELS)));
    };
    const stop = new AbortController();
    const watches = programs.map(async (api) => {
      for await (const [key] of api.watch(this.#twist, "", stop.signal))
        if (watchers.get(key) === api) react(api, key);
    });
    await world.pass(REPAIR_INTERVAL_MS);

    wrong.process.wallSkewMs = world.pick([0, SMALL_SKEW_MS]);
    for (const key of this.#keys) {
      const slow = world.pick(lives).address;
      network.slowDown(slow, world.drawMs(SLOW_MS_MAX));
      const reactor = world.pick(programs);
      const isWatched = world.pick([true, false]);
      if (isWatched) watchers.set(key, reactor);
      const put = this.#write(world.pick(programs), key, "first", world.pick(LEVELS));
      const read = isWatched ? null : this.#untilRead(reactor, key).then(() => react(reactor, key));
      await finish(world, Promise.all([put, read]));
      network.slowDown(slow, 0);
    }
    wrong.process.wallSkewMs = 0;
    stop.abort();
    await finish(world, Promise.all(watches));
    await finish(world, Promise.all(reactions));
    world.measure(this.#twist, reactions.length);
    world.demand(reactions.length > 0, "programs see the values that are put");
    await world.pass(2 * REPAIR_INTERVAL_MS);
    await this.#check("eventual-reactions");
  }

  async #untilRead(api: KeyspaceApi, key: string): Promise<void> {
    const wait = { consistency: this.#world.pick(LEVELS) };
    while ((await api.get(this.#twist, key, wait)) === null)
      await new Promise<void>((resolve) => this.#world.later(READ_PAUSE_MS, resolve));
  }

  async #configure(life: FleetLife, replicas: number | "all" = this.#world.pick(REPLICAS)): Promise<void> {
    await finish(this.#world, new Keyspaces(apiOf(life)).create(this.#twist, { replicas }));
  }

  async #drop(api: KeyspaceApi): Promise<void> {
    await finish(this.#world, new Keyspaces(api).drop(this.#twist));
    for (const key of this.#keys) this.#books.begin(key, null).outcome = "confirmed";
  }

  async #write(api: KeyspaceApi, key: string, value: string | null, consistency: Consistency): Promise<void> {
    const keyspace = new EventualKeyspace(this.#twist, api);
    const write = this.#books.begin(key, value);
    const options = { consistency, timeoutMs: 2_000 };
    try {
      await (value === null ? keyspace.delete(key, options) : keyspace.put(key, value, options));
      write.outcome = "confirmed";
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      if (!error.ambiguous) write.outcome = "refused";
    }
    write.endedMs = this.#world.nowMs;
  }

  async #check(checker: keyof typeof RULES): Promise<void> {
    const world = this.#world;
    const confirmed = this.#books.all.filter(({ outcome }) => outcome === "confirmed").length;
    world.measure(`confirmed writes (${this.#twist})`, confirmed);
    for (const { name, node } of world.fleet.lives) {
      const lost = this.#books.lost(await finish(world, contentsOf(node, this.#twist)));
      if (lost === null) continue;
      const details = `keyspace "${this.#twist}" on ${name}: ${lost}`;
      world.judge.fail(checker, RULES[checker], details, world.judge.everybody());
    }
  }
}

function apiOf({ node }: FleetLife): KeyspaceApi {
  return new LocalKeyspaces(() => node);
}

async function finish<Result>(world: ScenarioWorld, call: Promise<Result>): Promise<Result> {
  await world.settled(call, "calls on eventual keyspaces end", CALL_LIMIT_MS);
  return await call;
}
