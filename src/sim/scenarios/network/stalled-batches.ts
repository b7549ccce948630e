/**
 * The senders of batches and transactions stall between their rounds, while other clients use the same keys. Random faults rarely leave
 * two of them half done on one key, so this script withholds single operations. Every reply must be one that a single server could give.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import type { LogOp } from "../../../storage/shard/log-op.ts";
import type { ReplySink } from "../../../storage/shard/shard-api.ts";
import type { Reply } from "../../../streams/import/resp/reply-parser.ts";
import type { FleetLife } from "../../machine.ts";
import { textOf } from "../../redis/operation.ts";
import { RedisConnection, RedisPort } from "../../redis/redis-port.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const LIMIT_MS = 30_000;
/** A request has reached its shard after this time. The leaders finish a stalled batch only much later. */
const ARRIVAL_MS = 60;
const LOG_ENTRIES = 10;

export const stalledBatches: Scenario = {
  name: "stalled-batches",
  meaning: "senders of batches and transactions stall between their rounds: all shards keep one order",
  storage: "disk",
  shards: [3],
  host: { logEntriesMax: LOG_ENTRIES, logBytesMin: 256, checkpointLogBytes: 256, checkpointIntervalMs: 100 },
  async run(world) {
    await world.found(3, () => ({ maxMemoryBytes: 2 ** 28, evictionPolicy: "none" }));
    const ports = new Map<FleetLife, RedisPort>();
    const clients = (): readonly [Client, Client, Client] =>
      world.random.shuffle([...world.fleet.lives]).map((life) => {
        const onBug = (details: string): never => world.fail("the server logs no error", details);
        return new Client(
          world,
          ports.getOrInsertComputed(life, () => new RedisPort(life, {}, onBug)),
        );
      }) as [Client, Client, Client];
    const beganMs = world.nowMs;
    for (const client of clients()) await client.expect(["MSET 0:warm 1 1:warm 1 2:warm 1"], "OK");
    await abortBetween(world, clients());
    await lockBefore(world, clients());
    await readLate(world, clients());
    for (const ending of ["sender", "leaders", "restart"] as const) await cross(world, clients, ending);
    world.measure("all steps, ms", world.nowMs - beganMs);
    world.workload.start();
    await world.pass(1_000);
  },
};

/** Two batches are held in one order and committed in the other. `ending` says who applies them. */
async function cross(
  world: ScenarioWorld,
  clients: () => readonly [Client, Client, Client],
  ending: "sender" | "leaders" | "restart",
): Promise<void> {
  const [first, second, other] = clients();
  const commit = await second.stall("commit", `MSET 0:${ending} second 1:${ending} second`);
  const firstEnd = await first.stall("end", `MSET 0:${ending} first 1:${ending} first`);
  const withheld = second.withhold("end");
  commit.send();
  const secondEnd = await withheld();
  if (ending === "sender") secondEnd.send();
  if (ending === "restart") {
    for (let count = 0; count < 3 * LOG_ENTRIES; count++) await other.expect(["SET 0:filler 1"], "OK");
    await world.pass(5 * ARRIVAL_MS);
    const { fleet } = world;
    for (const life of [...fleet.lives]) fleet.kill(life, "killed");
    for (const machine of fleet.machines) fleet.boot(machine, []);
    await world.whole("the cluster returns", LIMIT_MS);
  }
  const reader = ending === "restart" ? clients()[0] : other;
  await reader.expect([`MGET 0:${ending} 1:${ending}`], ["second", "second"]);
  if (ending !== "restart") firstEnd.send();
  if (ending === "leaders") secondEnd.send();
}

/** A command waits behind a committed batch and one that is aborted. */
async function abortBetween(
  world: ScenarioWorld,
  [first, second, other]: readonly [Client, Client, Client],
): Promise<void> {
  const end = await first.stall("end", "MULTI", "INCR 0:count", "INCR 1:count", "EXEC");
  const prepare = second.withhold("prepare", 2);
  const aborted = second.begin(["MULTI", "INCR 1:count", "INCR 2:count", "EXEC"], [3, 1]);
  await world.pass(ARRIVAL_MS);
  const single = other.begin(["INCR 1:count"], 2);
  await world.pass(ARRIVAL_MS);
  (await prepare()).sink.fail(new CremaError("CREMA_BUSY", "the shard is overloaded", { retryable: true }));
  await world.pass(ARRIVAL_MS);
  end.send();
  await single();
  await aborted();
}

/** A transaction has committed, and still locks a key that a pipeline and a batch want. */
async function lockBefore(
  world: ScenarioWorld,
  [first, second, other]: readonly [Client, Client, Client],
): Promise<void> {
  const end = await first.stall(
    "end",
    "MULTI",
    "APPEND 0:text x",
    "INCR 1:locked",
    "INCR 1:also",
    "INCR 1:typed",
    "EXEC",
  );
  const sums = Promise.all([second.increment("1:typed", 1), second.increment("1:unlocked", 10)]);
  const spread = second.begin(["INCR 1:also", "INCR 2:later"], 1);
  const pipeline = second.begin(["INCR 1:locked", "INCR 1:later"], 1);
  await world.pass(ARRIVAL_MS);
  await other.expect(["GET 1:later"], null);
  await other.expect(["GET 2:later"], null);
  const batch = other.begin(["MULTI", "INCR 1:locked", "INCR 2:free", "EXEC"], [3, 1]);
  await world.pass(ARRIVAL_MS);
  end.send();
  await spread();
  await pipeline();
  await world.settled(sums, "two calls of one turn are answered", LIMIT_MS);
  world.demand((await sums).join() === "2,10", "each of them gets its own reply");
  await batch();
}

/** An MGET waits for a key, and then shows a later moment than the first reply to the GET behind it. */
async function readLate(
  world: ScenarioWorld,
  [first, second, other]: readonly [Client, Client, Client],
): Promise<void> {
  const end = await first.stall("end", "MSET 0:held 1 1:held 1");
  const reads = second.begin(["MGET 0:flag 1:held", "GET 2:data"], "new");
  await world.pass(ARRIVAL_MS);
  await other.expect(["SET 2:data new"], "OK");
  await other.expect(["SET 0:flag new"], "OK");
  end.send();
  await reads();
}

interface Withheld {
  readonly sink: ReplySink;
  send(): void;
}

/** Sends commands through one node. A key is written `shard:name`. */
class Client {
  readonly #world: ScenarioWorld;
  readonly #port: RedisPort;

  constructor(world: ScenarioWorld, port: RedisPort) {
    this.#world = world;
    this.#port = port;
  }

  /** Sends a pipeline on a new connection, and demands that its last reply is `expected`. */
  expect(commands: readonly string[], expected: Reply): Promise<void> {
    return this.begin(commands, expected)();
  }

  /** As {@link expect}. Time passes only when the returned function is called. */
  begin(commands: readonly string[], expected: Reply): () => Promise<void> {
    const promise = `${commands.join("; ")} returns ${textOf(expected)}`;
    const sent = this.#send(commands);
    return async () => {
      await this.#world.settled(sent, promise, LIMIT_MS);
      const last = textOf((await sent).at(-1) ?? null);
      this.#world.demand(last === textOf(expected), promise, () => last);
    };
  }

  increment(key: string, by: number): Promise<unknown> {
    return this.#port.life.node.cache.increment(this.#placed(key), by);
  }

  /** Sends a pipeline, and resolves when the node has got as far as an operation of `type`. */
  stall(type: LogOp["type"], ...commands: readonly string[]): Promise<Withheld> {
    const withheld = this.withhold(type);
    void this.#send(commands);
    return withheld();
  }

  /** Keeps the node's next operation of `type` from being sent, and returns a function that waits for it. */
  withhold(type: LogOp["type"], shard?: number): () => Promise<Withheld> {
    const { writes } = this.#port.life.node.router;
    const { send } = writes;
    const { promise, resolve } = Promise.withResolvers<Withheld>();
    writes.send = (to: ShardId, command, deadlineMs, sink, number) => {
      if (command.type !== type || to !== (shard ?? to)) return send(to, command, deadlineMs, sink, number);
      writes.send = send;
      resolve({ sink, send: () => send(to, command, writes.nowMs + LIMIT_MS, sink, number) });
    };
    return () => this.#world.settled(promise, `the node sends ${type}`, LIMIT_MS).then(() => promise);
  }

  async #send(commands: readonly string[]): Promise<readonly Reply[]> {
    const { fleet, random } = this.#world;
    const connection = new RedisConnection(this.#port, fleet.clock, random);
    const replies = await connection.send(
      commands.map((text) => text.split(" ").map((word) => this.#placed(word))),
    );
    connection.reset();
    return replies;
  }

  #placed(word: string): string {
    if (word[1] !== ":") return word;
    let tag = 0;
    while (this.#port.life.node.router.shardOf(`{${tag}}`) !== Number(word[0])) tag++;
    return `{${tag}}stalled:${word}`;
  }
}
