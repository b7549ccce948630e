/**
 * Redis clients that send generated pipelines to the production server. Their private keys outlive a connection: the next one, to any
 * node, continues with the same model, and the keys are read once more when the fleet has healed.
 */

import { SCRIPT_STEPS } from "../../fleet/cluster/settings/script-steps.ts";
import { DATABASES } from "../../foundation/base/databases.ts";
import type { Random } from "../../foundation/base/random.ts";
import { sleep } from "../../foundation/ports/clock.ts";
import { BY_PROGRAM } from "../../requests/contracts/settings-api.ts";
import type { RespLimits } from "../../servers/redis/resp-options.ts";
import type { Reply } from "../../streams/import/resp/reply-parser.ts";
import type { FaultKind } from "../fault-kind.ts";
import { outcomeOf } from "../faults/checked-workload.ts";
import { drawDurationMs, drawMember, type Fault, type FaultTools } from "../faults/fault.ts";
import type { Fleet } from "../fleet.ts";
import type { Life } from "../life.ts";
import type { Feature } from "../mix/features.ts";
import { pick } from "../pick.ts";
import { ClusterUser } from "./cluster-user.ts";
import { ContendedCounters } from "./contended-counters.ts";
import { mismatch, type Operation, outcomeOfReply, textOf } from "./operation.ts";
import { OrderedKeys } from "./ordered-keys.ts";
import { PrivateKeys, TIGHT_SCRIPT_STEPS } from "./private-keys.ts";
import { RedisConnection, RedisPort } from "./redis-port.ts";
import { type SeenCounts, SHARED_PREFIX, SharedCounters } from "./shared-counters.ts";

const CONNECTIONS_MAX = 4;
const COMPETING_CONNECTIONS = 6;
const BURST_CONNECTIONS = 6;
const PIPELINES_MAX = 4;
const DRAWS_MAX = 4;
/** The first database that Redis clients may flush. Lower ones belong to other workloads. */
const FIRST_DATABASE = 4;
const FIELD_TTL_MS_MAX = 300;
const SHOWN_OPERATIONS = 25;
const MODES = ["READWRITE", "READWRITE", "READWRITE", "CLIENT TRACKING ON NOLOOP OPTIN"];
const EXPIRING_HASH = `${SHARED_PREFIX}expiring`;
/** Limits with which a new connection runs as many requests at once as one that has had small replies for a while. */
const WIDE_LIMITS = { outputHighWaterBytes: 2 ** 36, outputBytesMax: 2 ** 40 };
const TIGHT_LIMITS: readonly Partial<RespLimits>[] = [
  { ...WIDE_LIMITS, pendingRequestsMax: 4, pendingBytesMax: 512, runningRequestsMax: 3 },
  { outputHighWaterBytes: 4_096 },
];

export interface RedisWorkloadDeps {
  readonly fleet: Fleet;
  readonly random: Random;
  readonly enabled: readonly FaultKind[];
  /** Whether nodes refuse writes at their memory limit. */
  readonly mayBeFull: boolean;
  readonly onUse: (feature: Feature) => void;
  readonly onViolation: (details: string, life: Life) => void;
}

export class RedisWorkload {
  readonly fault: Fault = { kind: "redis", inject: (tools) => this.#startClients(tools) };
  readonly #deps: RedisWorkloadDeps;
  readonly #ports = new Map<Life, RedisPort>();
  readonly #counters = new SharedCounters();
  /** The keys whose contents are known, each with its last operations for the failure report. */
  readonly #histories = new Map<PrivateKeys, string[]>();
  readonly #ordered = new Set<OrderedKeys | ContendedCounters>();
  readonly #idle: PrivateKeys[] = [];
  readonly #inFlight = new Set<Promise<unknown>>();
  #lastId = 0;
  #nextDatabase = FIRST_DATABASE;
  #isStopped = false;

  constructor(deps: RedisWorkloadDeps) {
    this.#deps = deps;
    this.#counters.isUnknown = deps.mayBeFull;
  }

  /** Called when a leader has evicted the key with this name. */
  evicted(name: string): void {
    if (name.startsWith(SHARED_PREFIX)) this.#counters.isUnknown = true;
    for (const keys of [...this.#histories.keys(), ...this.#ordered])
      if (name.includes(keys.prefix)) keys.isUnknown = true;
  }

  lifeEnded(life: Life): void {
    for (const connection of this.#ports.get(life)?.connections ?? []) connection.reset();
    this.#ports.delete(life);
  }

  /** Stops generating pipelines. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Sends one short pipeline on each of several new connections to `life`. */
  burst(life: Life): void {
    const { enabled, random } = this.#deps;
    for (let number = 0; number < BURST_CONNECTIONS; number++) {
      const keys = new PrivateKeys(++this.#lastId, 0, enabled, random);
      const connection = this.#connect(life);
      this.#histories.set(keys, []);
      const operations = number % 2 === 0 ? keys.drawBurst() : keys.draw();
      void this.#exchange(connection, keys, [...operations, ...keys.audit()]).then(() => {
        this.#histories.delete(keys);
        connection.reset();
      });
    }
    void this.#checkOrder(life, [life]);
  }

  /** Waits for all replies, and reads everything back through `life`. */
  async audit(life: Life): Promise<void> {
    await Promise.all(this.#inFlight);
    await sleep(life.process, 2 * FIELD_TTL_MS_MAX);
    const connection = this.#connect(life);
    const shared = [...this.#counters.audit(), expecting(`HGETALL ${EXPIRING_HASH}`, [])];
    await this.#exchange(connection, null, shared);
    for (const keys of this.#idle)
      await this.#exchange(connection, keys, [expecting(`SELECT ${keys.database}`), ...keys.audit()]);
    connection.reset();
  }

  #startClients(tools: FaultTools): string | null {
    const { random, enabled } = this.#deps;
    const admin = drawMember(tools);
    if (admin === null) return null;
    if (enabled.includes("tight-limits")) this.#lowerStepLimit(admin);
    const competes = random.nextBelow(3) === 0;
    const lives = Array.from(
      { length: competes ? COMPETING_CONNECTIONS : random.nextBetween(2, CONNECTIONS_MAX) },
      () => drawMember(tools) ?? admin,
    );
    for (const life of lives) void this.#runClient(this.#connect(life), admin, competes);
    if (!competes) void this.#checkOrder(admin, lives.slice(0, 2));
    else if (!this.#ordered.values().some((keys) => keys instanceof ContendedCounters))
      void this.#checkContention(lives);
    return `clients of ${lives.map(({ name }) => name).join(", ")} send pipelines`;
  }

  /** Checks that clients of `readers` see the pipelines of a client of `writer` in order. */
  #checkOrder(writer: Life, readers: readonly Life[]): Promise<void> {
    const keys = new OrderedKeys(++this.#lastId, this.#deps.random, this.#deps.fleet.clock);
    return this.#check(keys, [writer, ...readers], ([first, ...others]) =>
      keys.run(first as RedisConnection, others),
    );
  }

  /** Checks that clients of `lives` which use the same counters get replies that one server could give. */
  #checkContention(lives: readonly Life[]): Promise<void> {
    const keys = new ContendedCounters(++this.#lastId, this.#deps.random, this.#deps.fleet.clock);
    return this.#check(keys, lives, (connections) => keys.run(connections));
  }

  /** Calls `run` with a new connection to each of `lives`, and reports the violation with which it resolves. */
  async #check(
    keys: OrderedKeys | ContendedCounters,
    lives: readonly Life[],
    run: (connections: readonly RedisConnection[]) => Promise<string | null>,
  ): Promise<void> {
    const connections = lives.map((life) => this.#connect(life));
    const running = run(connections);
    this.#ordered.add(keys);
    this.#inFlight.add(running);
    const violation = await running;
    this.#inFlight.delete(running);
    this.#ordered.delete(keys);
    for (const connection of connections) connection.reset();
    if (violation !== null) this.#deps.onViolation(violation, lives[0] as Life);
  }

  #lowerStepLimit(admin: Life): void {
    if (admin.node.control.map?.shared?.config.has(SCRIPT_STEPS) === true) return;
    const values = new Map([[SCRIPT_STEPS, `${TIGHT_SCRIPT_STEPS}`]]);
    void outcomeOf(this.#portOf(admin).settings.setConfig(values, BY_PROGRAM));
  }

  /** Runs the pipelines of one client. With `competes`, the client mostly uses the shared counters. */
  async #runClient(connection: RedisConnection, admin: Life, competes: boolean): Promise<void> {
    const { fleet, random, enabled, onUse } = this.#deps;
    const used = this.#idle.shift();
    const keys = used ?? this.#newKeys();
    // A local read may miss writes through other nodes.
    const isLocal = used === undefined && !competes && random.nextBelow(3) === 0;
    const user =
      enabled.includes("users") && keys.database === 0 && random.nextBelow(2) === 0
        ? new ClusterUser(`user${++this.#lastId}`, this.#portOf(admin), connection.port)
        : null;
    const signIn = (await user?.create([keys.prefix, SHARED_PREFIX])) ?? [];
    const setUp = [`SELECT ${keys.database}`, isLocal ? "READONLY" : pick(random, MODES)];
    const prelude = [...setUp.map((text) => expecting(text)), ...signIn];
    if (random.nextBelow(10) === 0)
      fleet.clock.setTimer(drawDurationMs(random, 50, 500), () => connection.reset());
    const seen: SeenCounts | null = competes && keys.database === 0 ? new Map() : null;
    const thinkMs = competes ? 0 : pick(random, [0, 0, 20, 150]);
    for (let left = random.nextBetween(2, PIPELINES_MAX); left > 0; left--) {
      if (this.#isStopped || keys.isUnknown || !connection.isOpen) break;
      await this.#exchange(connection, keys, [...prelude.splice(0), ...this.#drawPipeline(keys, seen)]);
      if (signIn.length > 0) onUse("users");
      await sleep(fleet.clock, random.nextFloat() * thinkMs);
    }
    if (keys.isUnknown) this.#histories.delete(keys);
    else this.#idle.push(keys);
    const signedOut = (await user?.delete()) ?? [];
    if (signIn.length > 0 && prelude.length === 0) await this.#exchange(connection, null, signedOut);
    connection.reset();
  }

  #drawPipeline(keys: PrivateKeys, seen: SeenCounts | null): Operation[] {
    const { random, enabled } = this.#deps;
    const operations = keys.drawOpening();
    for (let left = random.nextBetween(1, DRAWS_MAX); left > 0; left--)
      operations.push(...(seen === null ? keys.draw() : this.#counters.draw(random, seen)));
    if (enabled.includes("field-expiry") && keys.database === 0) {
      const text = `HSETEX ${EXPIRING_HASH} PX ${random.nextBetween(1, FIELD_TTL_MS_MAX)} FIELDS 1 ${keys.prefix} 1`;
      operations.push({ ...expecting(text, 1), feature: "field-expiry" });
    }
    return operations;
  }

  /** Sends `operations` as one pipeline, and checks their replies for as long as the contents of `keys` are known. */
  async #exchange(
    connection: RedisConnection,
    keys: PrivateKeys | null,
    operations: readonly Operation[],
  ): Promise<void> {
    const { fleet, enabled, onUse, onViolation } = this.#deps;
    const { life } = connection.port;
    const sent = connection.send(operations.flatMap(({ commands }) => commands));
    this.#inFlight.add(sent);
    const replies = await sent;
    this.#inFlight.delete(sent);
    const history = (keys && this.#histories.get(keys)) ?? [];
    const mayBeMisplaced = enabled.includes("rule-change") || enabled.includes("placement-rules");
    for (const { commands, feature, check } of operations) {
      const reply = replies.splice(0, commands.length)[commands.length - 1];
      const outcome = reply === undefined ? "unknown" : outcomeOfReply(reply, mayBeMisplaced);
      if (outcome === "unknown" && keys !== null) keys.isUnknown = true;
      if (reply === undefined || keys?.isUnknown) return;
      const line = shortened(`${commands.map((each) => each.join(" ")).join("; ")} -> ${textOf(reply)}`);
      if (history.push(`${fleet.nowMs.toFixed(1)} ms ${life.name}: ${line}`) > SHOWN_OPERATIONS)
        history.shift();
      if (fleet.trace.watched) fleet.trace.say(fleet.nowMs, "redis", `${life.name}: ${line}`);
      if (outcome === "rolled-back" && textOf(reply).includes("steps")) onUse("tight-limits");
      if (outcome !== "replied") continue;
      const wrong = check(reply);
      if (wrong !== null) onViolation([...history, shortened(wrong)].join("\n"), life);
      onUse(feature ?? "redis");
    }
  }

  #newKeys(): PrivateKeys {
    const { random, enabled } = this.#deps;
    // A database is never reused, because a flush with an unknown outcome may still happen.
    const flushes =
      enabled.includes("flushes") && this.#nextDatabase < DATABASES && random.nextBelow(3) === 0;
    const keys = new PrivateKeys(++this.#lastId, flushes ? this.#nextDatabase : 0, enabled, random);
    if (flushes) this.#nextDatabase += 2;
    this.#histories.set(keys, []);
    return keys;
  }

  #connect(life: Life): RedisConnection {
    return new RedisConnection(this.#portOf(life), this.#deps.fleet.clock, this.#deps.random);
  }

  #portOf(life: Life): RedisPort {
    const { random, enabled, onViolation } = this.#deps;
    const limits = [{}, WIDE_LIMITS, WIDE_LIMITS, ...(enabled.includes("tight-limits") ? TIGHT_LIMITS : [])];
    const port =
      this.#ports.get(life) ??
      new RedisPort(life, pick(random, limits), (details) => onViolation(details, life));
    this.#ports.set(life, port);
    return port;
  }
}

function expecting(text: string, expected: Reply = "OK"): Operation {
  return { commands: [text.split(" ")], check: (reply) => mismatch(reply, expected) };
}

/** Removes the padding of large values and the inner lines of scripts. */
function shortened(text: string): string {
  return text.replace(/x{20,}/g, "...").replace(/\n[^;]*\n/g, " ... ");
}
