/** Members and clients use three eventual keyspaces through the public API, and change their settings meanwhile. */

import type { ClusterNode } from "../../control/node/cluster-node.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { Random } from "../../foundation/base/random.ts";
import type { Consistency } from "../../keyspaces/eventual/consistency.ts";
import type { KeyspaceSettings } from "../../keyspaces/eventual/settings.ts";
import { ClusterClient } from "../../library/client/cluster-client.ts";
import { EventualKeyspace } from "../../library/eventual-api/eventual-keyspace.ts";
import type { EventualOptions, KeyspaceApi } from "../../library/eventual-api/keyspace-api.ts";
import { Keyspaces } from "../../library/eventual-api/keyspaces.ts";
import { LocalKeyspaces } from "../../library/eventual-api/local-keyspaces.ts";
import type { ProgramStep, ProgramWorkload } from "../faults/program-faults.ts";
import type { ClientProgram, Program } from "../program.ts";
import type { ScenarioWorld } from "../scenarios/scenario-world.ts";
import { type Contents, KeyspaceBooks, type Write } from "./keyspace-books.ts";

/** `disk` and `memory` keep the storage that they are named after. `cycled` changes it, and is dropped and created again. */
export const KEYSPACES = ["disk", "memory", "cycled"] as const;
export type KeyspaceName = (typeof KEYSPACES)[number];

const REPLICAS = [1, 1, 2, 2, 3, "all"] as const;
const LEVELS: readonly Consistency[] = ["none", "none", "none", "one", "quorum", "all"];
const TIMEOUTS_MS = [200, 1_000, 5_000];
const SET = "tags";
const COUNTER = "hits";
/** A client's connections are reset at most this long after a call has begun. */
const RESET_WITHIN_MS = 40;

export class KeyspaceWorkload implements ProgramWorkload {
  readonly books: Readonly<Record<KeyspaceName, KeyspaceBooks>> = {
    disk: new KeyspaceBooks(),
    memory: new KeyspaceBooks(),
    cycled: new KeyspaceBooks(),
  };
  /** When the last confirmed drop of `cycled` began. */
  droppedMs = 0;
  readonly #world: ScenarioWorld;
  #names = 0;

  constructor(world: ScenarioWorld) {
    this.#world = world;
  }

  draw(random: Random): ProgramStep {
    const name = this.#world.pick(KEYSPACES);
    const choice = random.nextBelow(100);
    return (program) => {
      const keyspace = new EventualKeyspace(name, apiOf(program));
      if (choice < 50) return this.#value(program, name, keyspace);
      if (choice < 70) return this.#member(program, name, keyspace);
      if (choice < 92)
        return this.#run(program, name, null, null, (options) => keyspace.counter(COUNTER).add(1, options));
      return this.#reconfigure(new Keyspaces(apiOf(program)), name);
    };
  }

  settingsFor(name: KeyspaceName): Partial<KeyspaceSettings> {
    const storage = name === "cycled" ? this.#world.pick(["disk", "memory"] as const) : name;
    return { replicas: this.#world.pick(REPLICAS), storage };
  }

  /** Writes a new key, and may replace or delete it. The key is not used again, so no later write can hide an error. */
  async #value(program: Program, name: KeyspaceName, keyspace: EventualKeyspace): Promise<void> {
    const key = this.#unique("key");
    const then = this.#world.pick([[], [null], [this.#unique("value")]]);
    for (const value of [this.#unique("value"), ...then])
      await this.#run(program, name, key, value, (options) =>
        value === null ? keyspace.delete(key, options) : keyspace.put(key, value, options),
      );
  }

  async #member(program: Program, name: KeyspaceName, keyspace: EventualKeyspace): Promise<void> {
    const member = this.#unique("member");
    const set = keyspace.set(SET);
    await this.#run(program, name, member, member, (options) => set.add(member, options));
    if (this.#world.random.nextBelow(2) === 0) return;
    await this.#run(program, name, member, null, async (options) => {
      // A removal affects only additions that it has found.
      if ((await set.delete(member, options)) === 0) throw new CremaError("CREMA_NOT_READY", "not found");
    });
  }

  async #reconfigure(keyspaces: Keyspaces, name: KeyspaceName): Promise<void> {
    const beganMs = this.#world.nowMs;
    try {
      if (name !== "cycled" || this.#world.random.nextBelow(2) === 0)
        return await keyspaces.create(name, this.settingsFor(name));
      await keyspaces.drop(name);
      this.droppedMs = Math.max(this.droppedMs, beganMs);
    } catch (error) {
      // Whether or not the settings have changed, the rules are the same.
      if (!(error instanceof CremaError)) throw error;
    }
  }

  async #run(
    program: Program,
    name: KeyspaceName,
    key: string | null,
    value: string | null,
    call: (options: EventualOptions) => Promise<unknown>,
  ): Promise<void> {
    const world = this.#world;
    const write: Write = this.books[name].begin(key, value);
    const wasKnown = this.#isKnownEverywhere(name);
    this.#perhapsReset(program);
    try {
      await call({ consistency: world.pick(LEVELS), timeoutMs: world.pick(TIMEOUTS_MS) });
      // A member that has not heard of the settings yet writes to memory.
      if (name !== "disk" || (wasKnown && this.#isKnownEverywhere(name))) write.outcome = "confirmed";
    } catch (error) {
      if (!(error instanceof CremaError)) throw error;
      if (!error.ambiguous) write.outcome = "refused";
    }
    write.endedMs = world.nowMs;
  }

  #isKnownEverywhere(name: KeyspaceName): boolean {
    return this.#world.fleet.lives.every(
      ({ node }) => node.eventual.replica.keyspace(name).settings !== null,
    );
  }

  /** Sometimes resets a client's connections during a call, because random faults rarely hit those few milliseconds. */
  #perhapsReset(program: Program): void {
    const { fleet, random } = this.#world;
    if (!isClient(program) || random.nextBelow(4) > 0) return;
    const victims =
      random.nextBelow(2) === 0 ? fleet.lives : fleet.lives.filter(() => random.nextBelow(2) === 0);
    this.#world.later(this.#world.drawMs(RESET_WITHIN_MS), () => {
      for (const { address } of victims) fleet.network.breakStreams(program.address, address, "reset");
    });
  }

  #unique(prefix: string): string {
    return `${prefix}${++this.#names}`;
  }
}

/** Reads all of the keyspace `name` through `node`. */
export async function contentsOf(node: ClusterNode, name: string): Promise<Contents> {
  const keyspace = new EventualKeyspace(name, new LocalKeyspaces(() => node));
  const entries = new Map<string, string>();
  for await (const [key, value] of keyspace.entries()) entries.set(key, value);
  for (const member of await keyspace.set(SET).members()) entries.set(member, member);
  return { entries, count: await keyspace.counter(COUNTER).value() };
}

function isClient(program: Program): program is ClientProgram {
  return program.source instanceof ClusterClient;
}

function apiOf({ source }: Program): KeyspaceApi {
  if (source instanceof ClusterClient) return source.keyspaces;
  if ("lifecycle" in source) return new LocalKeyspaces(() => source as ClusterNode);
  throw new TypeError("a program is a client or a member");
}
