/**
 * In this scenario, one wall clock after another jumps, and its member writes eventual keyspaces that lie on some or all of five
 * members. Members and a client then replace or delete those keys, or drop the keyspace, at every consistency level. The writes
 * of a key never overlap, so the checker `eventual-order` requires that the last confirmed one stays, whatever the clocks say.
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
/** This error is too small to count as a fast clock, so only the confirmations of a write reveal a later value. */
const SMALL_SKEW_MS = 90;
const LEVELS: readonly Consistency[] = ["none", "none", "none", "one", "quorum", "each-quorum", "all"];
/** What happens between the first and the second write of the keys. */
const TWISTS = ["nothing", "clock corrected", "writer cut off", "keys move", "drop"] as const;
type Twist = (typeof TWISTS)[number] | "small error";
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
    // This round comes first, because a hybrid clock stays ahead after a large error.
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
    await this.#check();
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
    await this.#check();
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

  async #check(): Promise<void> {
    const world = this.#world;
    const confirmed = this.#books.all.filter(({ outcome }) => outcome === "confirmed").length;
    world.measure(`confirmed writes (${this.#twist})`, confirmed);
    for (const { name, node } of world.fleet.lives) {
      const lost = this.#books.lost(await finish(world, contentsOf(node, this.#twist)));
      if (lost === null) continue;
      const rule = "a confirmed write is not beaten by a value that its replicas already held";
      const details = `keyspace "${this.#twist}" on ${name}: ${lost}`;
      world.judge.fail("eventual-order", rule, details, world.judge.everybody());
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
