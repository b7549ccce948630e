/**
 * One seed, one history: founds a fleet, lets it suffer under load, heals it, and tells what came of it. Everything that
 * is not in the options is drawn from the seed, in one order, so that equal options give equal histories.
 */

import type { Address } from "../foundation/base/address.ts";
import { Random } from "../foundation/base/random.ts";
import type { DataBounds } from "../foundation/ports/machine.ts";
import type { KeyHash } from "../foundation/sharding/key-hash.ts";
import type { Eviction } from "./checkers/evictions.ts";
import { drawFaults } from "./drawn-faults.ts";
import { drawHost, drawWays } from "./drawn-surroundings.ts";
import type { FaultKind } from "./fault-kind.ts";
import { ADDRESS_FAULTS } from "./faults/address-faults.ts";
import { AMPLIFYING_WRITES } from "./faults/amplifying-writes.ts";
import { ChangeWorkload } from "./faults/change-workload.ts";
import type { CheckedWorkload } from "./faults/checked-workload.ts";
import { CLOCK_DRIFT_MAX, CLOCK_FAULTS } from "./faults/clock-faults.ts";
import { CollectionBooks, collectionFaults } from "./faults/collection-faults.ts";
import { ComputedWorkload } from "./faults/computed-workload.ts";
import { CrossShardWorkload } from "./faults/cross-shard-workload.ts";
import { diskFaults } from "./faults/disk-faults.ts";
import type { Fault } from "./faults/fault.ts";
import { FeedBooks, feedFaults } from "./faults/feed-faults.ts";
import { FLEET_FAULTS } from "./faults/fleet-faults.ts";
import { founderFaults } from "./faults/founder-faults.ts";
import { GroupWorkload } from "./faults/group-workload.ts";
import { KeyLeaseWorkload } from "./faults/key-lease-workload.ts";
import { LEASES } from "./faults/lease-faults.ts";
import { LoadBooks, loadFaults } from "./faults/load-faults.ts";
import { LOCK_RULES } from "./faults/lock-books.ts";
import { LockWorkload } from "./faults/lock-faults.ts";
import { MESSAGE_FAULTS } from "./faults/message-faults.ts";
import { MovedJobs } from "./faults/moved-jobs.ts";
import { PipelineWorkload } from "./faults/pipeline-workload.ts";
import { PlacementWorkload } from "./faults/placement-workload.ts";
import { processFaults } from "./faults/process-faults.ts";
import { programsFault } from "./faults/program-faults.ts";
import { PublishingWorkload } from "./faults/publishing-workload.ts";
import { QueueWorkload } from "./faults/queue-workload.ts";
import { RefusalWorkload } from "./faults/refusal-workload.ts";
import { ReplicaWorkload } from "./faults/replica-workload.ts";
import { ReshardWorkload } from "./faults/reshard-faults.ts";
import { ScriptWorkload } from "./faults/script-workload.ts";
import { SLOW_FAULTS } from "./faults/slow-faults.ts";
import { SplitWorkload } from "./faults/split-faults.ts";
import { Storm } from "./faults/storm.ts";
import { StreamBooks, streamFaults } from "./faults/stream-faults.ts";
import { TransactionBooks, transactionFaults } from "./faults/transaction-faults.ts";
import { WaitingBooks, waitingFaults } from "./faults/waiting-faults.ts";
import { WAY_FAULTS } from "./faults/way-faults.ts";
import { WITHOUT_DATA } from "./faults/without-data-faults.ts";
import { Fleet } from "./fleet.ts";
import { playEpisodes } from "./history/episodes.ts";
import { describeThrown, Judge } from "./judge.ts";
import { becomesWhole, holdsKeys, keepsLimits, lacksMemoryForCopies, servesEverywhere } from "./liveness.ts";
import { loadPackages } from "./loaded-packages.ts";
import type { FleetLife, Machine } from "./machine.ts";
import { FeatureMix, nodeOptionsOf, workerAt } from "./mix/feature-mix.ts";
import { FEATURES } from "./mix/features.ts";
import { memberProgram } from "./program.ts";
import type { RunOptions } from "./run-options.ts";
import type { RunReport } from "./run-report.ts";
import { DISTANT_LIMIT, drawLimits, type LimitOptions, mayStayFull, smallMemory } from "./small-limits.ts";
import { StrayClusters } from "./stray-clusters.ts";
import type { TraceListener } from "./trace.ts";
import { Workload } from "./workload/workload.ts";

export interface RunHooks {
  /** Hears every line of the story as it happens: what faults are injected, what nodes say, what clients get. */
  readonly onLine?: TraceListener;
}

/** A fleet that nothing disturbs is whole within this. */
const FOUNDING_LIMIT_MS = 60_000;
/** Machines that start at the same time do so within this. */
const STARTS_WITHIN_MS = 3_000;
const SEEDS_MAX = 3;
/** Replicas are compared often enough to meet every fault, and rarely enough for groups to become idle. */
const CHECK_PAUSE_MS = 5_000;
/** Under `tight-limits`, every collection that moves between shards is staged. */
const TIGHT_PART_BYTES = 192;
/** The feature mix has a random source of its own, so a run without features keeps its history. */
const MIX_SALT = 0xfea7;
/** Clients are done this long after they were told to stop: their longest deadline, and the sweep that enforces it. */
const CLIENTS_LIMIT_MS = 10_000;
const RECKONING_LIMIT_MS = 30_000;
/** The longest wait, and the time after which a dead node is known to ask for no news. */
const QUEUES_SETTLE_MS = 10_000;
/** A clock that drifts ends the longest time-to-live of the workload so much too early, at most. */
const EXPIRY_TOLERANCE_MS = 10;

/** Runs `options` to the end. Equal options give equal reports. Rejects only when the simulator itself is at fault. */
export async function runSeed(options: RunOptions, hooks: RunHooks = {}): Promise<RunReport> {
  return new Run(options, hooks, await loadPackages()).run();
}

class Run {
  readonly #options: RunOptions;
  readonly #keyHash: KeyHash;
  readonly #fleet: Fleet;
  readonly #random: Random;
  readonly #durable: boolean;
  readonly #enabled: readonly FaultKind[];
  readonly #storm: Storm;
  readonly #workload: Workload;
  readonly #judge: Judge;
  readonly #mix: FeatureMix;
  readonly #reshards: ReshardWorkload;
  readonly #splits: SplitWorkload;
  readonly #books = new LoadBooks();
  readonly #transactions = new TransactionBooks(() => this.#fleet.nowMs);
  readonly #collections = new CollectionBooks();
  readonly #locks = new LockWorkload(() => this.#fleet);
  readonly #feeds = new FeedBooks();
  readonly #waiting = new WaitingBooks();
  readonly #movedJobs = new MovedJobs(() => this.#fleet.lives.filter((life) => !this.#fleet.isStray(life)));
  readonly #streams = new StreamBooks(() => this.#fleet.nowMs);
  readonly #checked: CheckedWorkload[] = [
    new QueueWorkload(),
    new GroupWorkload(() => this.#fleet.clock),
    new ScriptWorkload(() => this.#fleet.lives.filter((life) => !this.#fleet.isStray(life))),
    new RefusalWorkload(),
    new PipelineWorkload(),
    new ComputedWorkload(),
    new PlacementWorkload(),
    new KeyLeaseWorkload(() => this.#fleet),
    new ReplicaWorkload(() => this.#fleet),
    new ChangeWorkload(
      () => this.#fleet.lives,
      (...given) => this.#keyHash.modulo(...given),
    ),
    new CrossShardWorkload(() => this.#fleet.nowMs),
    new PublishingWorkload(() => this.#fleet.lives.filter((life) => !this.#fleet.isStray(life))),
  ];
  /** null: nodes hold whatever comes. */
  readonly #limits: LimitOptions | null;
  /** null: processes can take whatever their limits allow. */
  readonly #memory: DataBounds | null;
  /** Keys that a leader has chosen for removal, ever. */
  readonly #evicted = new Set<string>();
  readonly #evictions = { memory: 0, idle: 0 };
  #strays: StrayClusters | null = null;

  constructor(options: RunOptions, hooks: RunHooks, keyHash: KeyHash) {
    this.#options = options;
    this.#keyHash = keyHash;
    this.#reshards = new ReshardWorkload(options.replicationFactor);
    this.#splits = new SplitWorkload(options.shards);
    this.#random = new Random(Number(options.seed & 0xffff_ffffn), Number(options.seed >> 32n));
    const random = this.#random;
    const hasDisks = random.nextBelow(2) === 0;
    this.#durable = options.storage === "disk" || (options.storage === "either" && hasDisks);
    this.#enabled = drawFaults(random, options);
    this.#limits = drawLimits(options, this.#enabled.includes("eviction"));
    this.#memory = this.#limits === null ? null : smallMemory(this.#limits);
    const hasDistantLimit = this.#limits === null && this.#enabled.includes("memory-limit");
    this.#fleet = new Fleet({
      seed: options.seed,
      keyHash,
      nodeOptions: {
        shards: options.shards,
        replicationFactor: options.replicationFactor,
        deadGraceMs: random.nextBetween(500, 5_000),
        gossip: random.nextBelow(2) === 0 ? "lan" : "local",
        tickMs: random.nextBetween(5, 10) * 10,
        // Nobody goes before its replicas have: in a world without disks that would be one more loss.
        drainTimeoutMs: 3_600_000,
        // So small that consumers of the change stream often fall out of it.
        changeBacklogBytes: 64 * 1024,
        ...(hasDistantLimit ? DISTANT_LIMIT : this.#limits),
        ...nodeOptionsOf(this.#enabled),
      },
      ...(this.#enabled.includes("workers") ? { workerAt } : {}),
      ...(this.#enabled.includes("tight-limits") ? { partBytesMax: TIGHT_PART_BYTES } : {}),
      host: { ...drawHost(random), checkPauseMsMin: CHECK_PAUSE_MS },
      ...(this.#memory === null ? {} : { memory: this.#memory }),
      zones: options.zones,
      durable: this.#durable,
      moves: this.#enabled.includes("address-change"),
      advertisesNames: this.#enabled.includes("resolver-failure"),
    });
    this.#judge = new Judge(this.#fleet, "storm");
    this.#fleet.network.setConditions(drawWays(random));
    this.#fleet.trace.onLine = hooks.onLine ?? null;
    this.#workload = new Workload(this.#fleet, options.clients, random.fork(), (key, value, life) =>
      this.#judge.fail(
        "local-reads",
        "a local read shows only what was written",
        `${life.name} read ${value} from ${key}`,
        [life.name],
      ),
    );
    this.#mix = new FeatureMix({
      fleet: this.#fleet,
      judge: this.#judge,
      random: new Random(Number(options.seed & 0xffff_ffffn) ^ MIX_SALT, Number(options.seed >> 32n)),
      enabled: this.#enabled,
      mayBeFull: options.limits !== "none",
      storm: () => this.#storm,
    });
    this.#checked.push(...this.#mix.workloads);
    this.#storm = new Storm({
      fleet: this.#fleet,
      random: random.fork(),
      faults: this.#faults(),
      nodes: options.nodes,
      replicationFactor: options.replicationFactor,
      durable: this.#durable,
      seedsFor: (machine) => this.#seedsFor(machine),
    });
    if (hasDistantLimit) this.#storm.count("memory-limit", 1);
    for (let machine = 0; machine < options.nodes; machine++) this.#fleet.addMachine();
    this.#watch();
  }

  async run(): Promise<RunReport> {
    try {
      await this.#phases();
    } catch (error) {
      this.#judge.fail(
        "crash",
        "no code of a node throws outside of a group",
        describeThrown(error),
        this.#judge.everybody(),
      );
    }
    const { history } = this.#workload;
    return {
      options: this.#options,
      failure: this.#judge.failure,
      traceHash: this.#fleet.trace.hash,
      durable: this.#durable,
      enabled: this.#enabled,
      injected: this.#storm.injected,
      met: [...this.#mix.meetings.met].sort(),
      virtualMs: this.#fleet.nowMs,
      events: this.#fleet.clock.events,
      evictions: this.#evictions,
      operations: {
        acknowledged: history.acknowledged,
        failed: history.failed,
        ambiguous: history.ambiguous,
      },
    };
  }

  async #phases(): Promise<void> {
    await this.#found();
    if (this.#judge.failure !== null) return;
    await this.#during(this.#options.chaosMs);
    this.#storm.end();
    this.#mix.end();
    this.#workload.stop();
    if (this.#judge.failure !== null) return;
    await this.#becomeWhole("the cluster is healthy after the faults");
    if (this.#judge.failure === null && this.#splits.faults.some(({ kind }) => this.#enabled.includes(kind)))
      await this.#judgeSplits();
    if (this.#judge.failure === null && this.#enabled.includes("reshard")) await this.#judgeReshards();
    if (this.#judge.failure !== null) return;
    await this.#fleet.clock.runUntil(
      () => (this.#workload.idle && !holdsKeys(this.#fleet)) || this.#judge.failure !== null,
      CLIENTS_LIMIT_MS,
    );
    await this.#serve();
    if (this.#judge.failure !== null) return;
    if (this.#limits !== null) await this.#keepLimits(this.#limits);
    if (this.#judge.failure !== null) return;
    await this.#reckon();
    this.#judge.compareAtEnd();
    if (this.#judge.failure !== null) return;
    this.#judge.judgeHistory(this.#workload.history, this.#drifts ? EXPIRY_TOLERANCE_MS : 0);
    if (this.#judge.failure === null && this.#enabled.includes("auto-recovery")) await this.#recover();
    if (this.#judge.failure === null && this.#limits === null) await this.#playEpisodes();
  }

  async #playEpisodes(): Promise<void> {
    const fleet = this.#fleet;
    const inject = (kind: FaultKind, what: string): void => {
      this.#storm.count(kind, 1);
      fleet.trace.say(fleet.nowMs, "storm", `${kind}: ${what}`);
    };
    this.#storm.stopSupervising();
    // It writes to every second cluster, which could then not join another.
    this.#strays?.stop();
    // The episodes count on every machine having replicas.
    const withoutData = fleet.lives.filter(({ host }) => host.isWithoutData);
    for (const life of withoutData) void fleet.leave(life);
    if (withoutData.length > 0) await this.#becomeWhole("members without data leave");
    const deps = { fleet, judge: this.#judge, random: this.#random, durable: this.#durable, inject };
    return playEpisodes(deps, this.#enabled);
  }

  async #recover(): Promise<void> {
    if (!(await this.#mix.loseMajority())) return;
    await this.#becomeWhole("lost shards are rebuilt without a command");
    if (this.#judge.failure === null) await this.#judgeSplits();
    if (this.#judge.failure === null) await this.#serve();
  }

  async #found(): Promise<void> {
    const { machines } = this.#fleet;
    this.#storm.prepare();
    if (this.#enabled.includes("simultaneous-founding")) {
      for (const machine of this.#random.shuffle([...machines])) {
        this.#fleet.clock.setTimer(this.#random.nextFloat() * STARTS_WITHIN_MS, () => {
          if (machine.life === null) this.#fleet.boot(machine, this.#foundingSeeds());
        });
      }
      this.#begin();
      return;
    }
    const [first, ...others] = machines;
    if (first === undefined) return;
    this.#fleet.boot(first, []);
    for (const machine of others) this.#fleet.boot(machine, [first.address]);
    await this.#becomeWhole("an undisturbed cluster becomes healthy", FOUNDING_LIMIT_MS);
    this.#begin();
  }

  #begin(): void {
    this.#storm.begin();
    this.#mix.begin();
    this.#workload.start();
  }

  async #becomeWhole(promise: string, limitMs?: number): Promise<void> {
    let missing = await becomesWhole(this.#fleet, limitMs);
    for (let added = 0; missing !== null && added < this.#options.nodes; added++) {
      if (this.#limits === null || !(await lacksMemoryForCopies(this.#fleet))) break;
      const machine = this.#fleet.addMachine();
      this.#fleet.trace.say(
        this.#fleet.nowMs,
        "storm",
        "copies lack memory, so a machine without limits is added",
      );
      this.#fleet.boot(machine, this.#seedsFor(machine), { maxMemoryBytes: 0, maxEntries: 0 });
      missing = await becomesWhole(this.#fleet, limitMs);
    }
    if (missing !== null) this.#judge.fail("liveness", promise, missing, this.#judge.everybody());
  }

  async #judgeSplits(): Promise<void> {
    const wrong = await this.#splits.check(this.#fleet);
    if (wrong === null) await this.#becomeWhole("the cluster is healthy after a split or merge");
    else this.#judge.fail("split", "a split or merge completes by itself", wrong, this.#judge.everybody());
  }

  async #judgeReshards(): Promise<void> {
    const wrong = await this.#reshards.check(this.#fleet);
    if (wrong !== null)
      this.#judge.fail(
        "reshard",
        "every shard ends with the requested replicas",
        wrong,
        this.#judge.everybody(),
      );
  }

  async #serve(): Promise<void> {
    const wrong = await servesEverywhere(this.#fleet, {
      evicted: (key) => this.#evicted.has(key),
      refuses: (this.#limits !== null && mayStayFull(this.#limits)) || this.#memory !== null,
    });
    if (wrong !== null)
      this.#judge.fail(
        "liveness",
        "a healthy cluster serves every shard through every node",
        wrong,
        this.#judge.everybody(),
      );
  }

  /** With the policy `none` a replica that moves may bring a node beyond its limits, and nothing takes it away. */
  async #keepLimits(limits: LimitOptions): Promise<void> {
    if (mayStayFull(limits)) return;
    const wrong = await keepsLimits(this.#fleet);
    if (wrong !== null)
      this.#judge.fail("liveness", "a node comes back within its limits", wrong, this.#judge.everybody());
  }

  async #reckon(): Promise<void> {
    const life = this.#fleet.lives[0];
    if (life === undefined) return;
    const reckoning = this.#books.reckon(life);
    const ended = await this.#fleet.settle(reckoning, RECKONING_LIMIT_MS);
    const wrong = ended ? await reckoning : "the final reads do not complete";
    await this.#locks.drain();
    const { wrong: ofLocks } = this.#locks.books;
    if (ofLocks !== null) this.#judge.fail(ofLocks.rule, LOCK_RULES[ofLocks.rule], ofLocks.details, []);
    if (this.#feeds.wrong !== null)
      this.#judge.fail("feeds", "a Redis replica receives each write once", this.#feeds.wrong, []);
    if (wrong !== null)
      this.#judge.fail("counters", "acknowledged writes exist exactly once", wrong, this.#judge.everybody());
    if (this.#judge.failure === null && this.#enabled.includes("transactions"))
      await this.#judgeTransactions(life);
    if (this.#judge.failure === null && this.#enabled.includes("collections"))
      await this.#judgeCollections(life);
    await this.#judgeQueues(life);
    if (this.#judge.failure === null) await this.#mix.check(life);
  }

  /** What was open has an end first, and what was taken for the dead is back. */
  async #judgeQueues(life: FleetLife): Promise<void> {
    const queues = [
      { kind: "waiting", books: this.#waiting, promise: "an element is given to one client, or still there" },
      {
        kind: "waiting",
        books: this.#movedJobs,
        promise: "a job that is moved is always in one of its lists",
      },
      {
        kind: "streams",
        books: this.#streams,
        promise: "an entry is given to one consumer, and none is lost",
      },
      ...this.#checked.map((workload) => ({
        kind: workload.options.kind,
        books: { reckon: () => workload.check(memberProgram(life)) },
        promise: workload.promise,
      })),
    ] as const;
    const played = queues.filter(({ kind }) => this.#enabled.includes(kind));
    // The workloads of the mix wait by themselves.
    const mayWait = played.some(
      ({ kind }) => kind in this.#storm.injected && !FEATURES.some((each) => each === kind),
    );
    if (mayWait && this.#judge.failure === null) await this.#during(QUEUES_SETTLE_MS);
    for (const { kind, books, promise } of played) {
      if (this.#judge.failure !== null) return;
      const reckoning = books.reckon(life);
      const ended = await this.#fleet.settle(reckoning, RECKONING_LIMIT_MS);
      const wrong = ended ? await reckoning : "the final reads do not complete";
      if (wrong !== null) this.#judge.fail(kind, promise, wrong, []);
    }
  }

  async #judgeCollections(life: FleetLife): Promise<void> {
    const reckoning = this.#collections.reckon(life);
    const ended = await this.#fleet.settle(reckoning, RECKONING_LIMIT_MS);
    const wrong = ended ? await reckoning : "the final reads do not complete";
    if (wrong !== null) this.#judge.fail("collections", "a member is added once, and taken once", wrong, []);
  }

  async #judgeTransactions(life: FleetLife): Promise<void> {
    const reckoning = this.#transactions.reckon(life);
    const ended = await this.#fleet.settle(reckoning, RECKONING_LIMIT_MS);
    const wrong = ended ? await reckoning : "the final reads do not complete";
    if (wrong !== null)
      this.#judge.fail("transactions", "transactions are serializable and atomic", wrong, []);
  }

  /** Lets time pass, until something is found. */
  async #during(ms: number): Promise<void> {
    await this.#fleet.clock.runUntil(() => this.#judge.failure !== null, ms);
  }

  #faults(): readonly Fault[] {
    const all = [
      ...MESSAGE_FAULTS,
      ...WAY_FAULTS,
      ...processFaults(this.#durable),
      ...diskFaults(this.#durable),
      ...SLOW_FAULTS,
      ...CLOCK_FAULTS,
      ...FLEET_FAULTS,
      WITHOUT_DATA,
      ...ADDRESS_FAULTS,
      ...founderFaults(this.#durable),
      ...loadFaults(this.#books),
      ...transactionFaults(this.#transactions),
      ...collectionFaults(this.#collections),
      this.#locks.fault,
      ...waitingFaults(this.#waiting),
      this.#movedJobs.fault,
      ...streamFaults(this.#streams),
      ...this.#checked.map((workload) => programsFault(workload, workload.options)),
      ...feedFaults(this.#feeds),
      AMPLIFYING_WRITES,
      this.#reshards.fault,
      ...this.#splits.faults,
      ...this.#mix.faults,
      LEASES,
    ];
    return all.filter(({ kind }) => this.#enabled.includes(kind));
  }

  #foundingSeeds(): readonly Address[] {
    return this.#fleet.machines.slice(0, Math.min(SEEDS_MAX, this.#options.nodes)).map(({ name }) => name);
  }

  /** An operator names the machines that run; before there is a cluster, those that are to found it. */
  #seedsFor(machine: Machine): readonly Address[] {
    if (this.#startsAlone(machine)) return [];
    const lives = this.#fleet.lives.filter((life) => !this.#fleet.isStray(life));
    if (!lives.some(({ node }) => node.clusterId !== null)) return this.#foundingSeeds();
    return lives.filter(({ host }) => host !== machine).map(({ host }) => host.name);
  }

  /** The first machine has one command for all its starts. */
  #startsAlone(machine: Machine): boolean {
    return machine === this.#fleet.machines[0] && this.#enabled.includes("founder-restart");
  }

  get #drifts(): boolean {
    return this.#enabled.includes("clock-drift");
  }

  /** Every checker listens to every life. */
  #watch(): void {
    // A founder that is cut off founds a second cluster; from that nobody may be answered.
    const expectOne = !this.#enabled.includes("founder-restart");
    if (!expectOne) {
      this.#strays = new StrayClusters(this.#fleet, (message, details, life) =>
        this.#judge.fail("one-answer", message, details, [life.name]),
      );
      this.#strays.start();
    }
    const options = {
      expectOne,
      clockDriftMax: this.#drifts ? CLOCK_DRIFT_MAX : 0,
      evictions: {
        expected: this.#limits !== null && (this.#memory === null || this.#limits.idleTtlMs > 0),
        idleTtlMs: this.#limits?.idleTtlMs ?? 0,
        onlyExpiring: this.#options.limits === "volatile",
        onEviction: (eviction: Eviction) => this.#keyEvicted(eviction),
      },
    };
    this.#judge.watch(options, (life) => {
      this.#workload.lifeEnded(life);
      this.#mix.redis.lifeEnded(life);
    });
  }

  #keyEvicted(eviction: Eviction): void {
    this.#evictions[eviction.reason]++;
    this.#evicted.add(eviction.key);
    this.#books.evicted(eviction.key);
    this.#transactions.evicted(eviction.key);
    this.#collections.evicted(eviction.key);
    this.#waiting.evicted(eviction.key);
    this.#movedJobs.evicted(eviction.key);
    this.#streams.evicted(eviction.key);
    for (const workload of this.#checked) workload.evicted(eviction.key);
    this.#mix.evicted(eviction.key);
    this.#feeds.evicted(eviction.key);
    this.#workload.evicted(eviction);
  }
}
