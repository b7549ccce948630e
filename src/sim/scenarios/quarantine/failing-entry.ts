/**
 * Under load, one command fails on every replica after it has written a key: it throws, or it ends the process, which a supervisor starts
 * again. The shard is quarantined and refuses at once, the others serve, and an operator skips the command. Machines are killed before and
 * after the skip, and one may be away all the while.
 */
import { CremaError } from "../../../foundation/base/errors.ts";
import type { ShardId } from "../../../foundation/base/ids.ts";
import { FAILING_KEY, failingCommand, plantFailure } from "../../failing-script.ts";
import type { FleetLife, Machine } from "../../machine.ts";
import type { Scenario } from "../scenario.ts";
import type { ScenarioWorld } from "../scenario-world.ts";

const QUARANTINE_LIMIT_MS = 60_000;
const REFUSAL_LIMIT_MS = 500;
const SKIP_LIMIT_MS = 60_000;
const WHOLE_LIMIT_MS = 60_000;
const RESTART_MS = 500;

export const failingEntry: Scenario = {
  name: "failing-entry",
  meaning:
    "a command throws or crashes on every replica: its shard is quarantined, others serve, and it is skipped",
  storage: "disk",
  shards: [4],
  async run(world) {
    const { fleet, workload, random } = world;
    await world.found(world.pick([3, 4, 5]));
    const supervisor = new Supervisor(world, random.nextBelow(2) === 0);
    workload.start();
    await world.pass(1_000 + world.drawMs(4_000));
    await losePowerRepeatedly(world, supervisor);
    const away = random.nextBelow(3) === 0 ? world.pick(fleet.lives) : null;
    if (away !== null) fleet.kill(away, "killed");
    const { router } = world.reader().node;
    const shard = router.shardOf(FAILING_KEY);
    router.write(shard, failingCommand(shard, router.shardMap.layout), 30_000, {
      reply: () => {},
      fail: () => {},
    });
    const isStuck = ({ node }: FleetLife) =>
      node.shards.group(shard)?.isLeader === true && node.shards.group(shard)?.guard.isStuck;
    const tookMs = await world.until("the shard is quarantined", QUARANTINE_LIMIT_MS, () =>
      fleet.lives.some(isStuck) ? null : "no leader refuses",
    );
    world.measure(`quarantined, ${supervisor.kills ? "killing" : "throwing"} (ms)`, tookMs);
    if (!supervisor.kills) await expectRefusal(world, shard);
    if (away === null) supervisor.restart(world.pick(fleet.lives));
    await skip(world, shard);
    await world.pass(world.drawMs(300));
    if (away === null) supervisor.restart(world.pick(fleet.lives));
    else supervisor.boot(away.host);
    await world.pass(RESTART_MS);
    world.measure("healthy (ms)", await world.whole("the cluster is healthy after the skip", WHOLE_LIMIT_MS));
    await world.pass(world.drawMs(3_000));
  },
};

/** Plants the failure in every process, and starts again those that end. */
class Supervisor {
  readonly kills: boolean;
  readonly #world: ScenarioWorld;

  constructor(world: ScenarioWorld, kills: boolean) {
    this.#world = world;
    this.kills = kills;
    for (const life of world.fleet.lives) this.#plant(life);
    world.fleet.onLife = (life) => this.#plant(life);
  }

  restart(life: FleetLife): void {
    if (life.host.life !== life) return;
    this.#world.fleet.kill(life, "killed");
    this.#world.later(this.#world.drawMs(RESTART_MS), () => this.boot(life.host));
  }

  boot(machine: Machine): void {
    const { fleet } = this.#world;
    fleet.boot(
      machine,
      fleet.machines.slice(0, 3).map(({ address }) => address),
    );
  }

  #plant(life: FleetLife): void {
    plantFailure(life.node, () => {
      if (this.kills) {
        life.host.disk?.journal.crash(false);
        this.#world.later(0, () => this.restart(life));
      }
      throw new Error("planted failure");
    });
  }
}

/** Each power loss may leave the mark of a replayed entry behind, which must quarantine nothing. */
async function losePowerRepeatedly(world: ScenarioWorld, supervisor: Supervisor): Promise<void> {
  const { host } = world.pick(world.fleet.lives);
  for (let losses = 0; losses < 3 && host.life !== null; losses++) {
    world.fleet.kill(host.life, "power-lost", { loses: true, tears: false });
    supervisor.boot(host);
    await world.pass(world.drawMs(50));
  }
  await world.whole("power losses quarantine nothing", WHOLE_LIMIT_MS);
}

async function expectRefusal(world: ScenarioWorld, shard: ShardId): Promise<void> {
  const { cache, router } = world.reader().node;
  let code = "no answer";
  cache.consistentGet(FAILING_KEY).then(
    () => (code = "an answer"),
    (error: unknown) => (code = error instanceof CremaError ? error.code : String(error)),
  );
  await world.until("a quarantined shard refuses", REFUSAL_LIMIT_MS, () =>
    code === "CREMA_QUARANTINED" ? null : code,
  );
  let key = "other";
  while (router.shardOf(key) === shard) key += "+";
  let isServed = false;
  void cache.contains(key).then(
    () => (isServed = true),
    () => {},
  );
  await world.until("other shards serve", 5_000, () => (isServed ? null : "no answer"));
}

/** An operator runs `crema recover --force` on any machine, again and again, until the shard has a leader that serves. */
async function skip(world: ScenarioWorld, shard: ShardId): Promise<void> {
  const { fleet } = world;
  let outcome = "no node was queried";
  const order = async ({ node }: FleetLife): Promise<void> => {
    const [plan] = await node.quarantines.plan();
    if (plan === undefined) return;
    outcome = plan.obstacle ?? `a skip of ${plan.scope} was ordered`;
    if (plan.obstacle === null && plan.scope === "command") await node.quarantines.skip(plan);
  };
  let askAtMs = 0;
  await world.until("the command is skipped", SKIP_LIMIT_MS, () => {
    if (fleet.lives.some(({ node }) => node.shards.group(shard)?.isReadyLeader === true)) return null;
    if (world.nowMs >= askAtMs && fleet.members.length > 0) {
      askAtMs = world.nowMs + 1_000;
      order(world.pick(fleet.members)).catch((error: unknown) => {
        if (!(error instanceof CremaError)) throw error;
        outcome = error.message;
      });
    }
    return outcome;
  });
}
