/**
 * One seed, one story: replicas are written while partitions come and go, clocks are wrong, machines join, die, and start again with old disks, and some are
 * forgotten by the others and come back. Then everything heals, and all replicas have to be equal, with the last write of each key, and nothing that was deleted.
 *
 * In every third story only two members hold each key. There nobody dies, for both could; and a counter has to have all that was counted.
 */
import { randomBootNonce } from "../../src/foundation/base/ids.ts";
import { groupKey } from "../../src/keyspaces/crdt/group-key.ts";
import { isNewer, type LwwRecord } from "../../src/keyspaces/crdt/lww-map.ts";
import { branchOf } from "../../src/keyspaces/crdt/range-digests.ts";
import { KINDS, SETTINGS_ID } from "../../src/keyspaces/eventual/collection.ts";
import { type EventualMember, Owners } from "../../src/keyspaces/eventual/owners.ts";
import { REPAIR_INTERVAL_MS } from "../../src/keyspaces/eventual/repair.ts";
import { Replica } from "../../src/keyspaces/eventual/replica.ts";
import {
  encodeSettings,
  type KeyspaceSettings,
  resolveSettings,
} from "../../src/keyspaces/eventual/settings.ts";
import { EventualFleet, type FleetMember } from "./eventual-fleet/eventual-fleet.ts";
import { SeenRecords } from "./eventual-fleet/seen-records.ts";

const STORY = `${KINDS.values}story`;
const KEYS = 40;
const STEPS = 90;
const STEP_MS_MAX = 1_500;
const MEMBERS_MIN = 2;
const MEMBERS_MAX = 6;
const CLOCK_ERROR_MS_MAX = 1_500;
/** Short, so that much is purged within a story. */
const TOMBSTONES_KEPT_MS = 12_000;
/** Who was cut off for longer may have missed a purge. The rest is for wrong clocks. */
const ABSENCE_MS_MAX = TOMBSTONES_KEPT_MS - 4 * CLOCK_ERROR_MS_MAX;
/** What a machine has written last may not have reached its disk when the power failed. */
const DISK_BEHIND_MS_MAX = 3_000;
/** From when everything has healed, and nobody writes any more. */
const CONVERGENCE_LIMIT_MS = REPAIR_INTERVAL_MS;
/** Between two looks whether they are equal. */
const LOOK_MS = 50;

const SHARED = `${KINDS.counters}story`;
const COUNTER = "hits";
const NOT_WAITING = { consistency: "none", timeoutMs: 1_000 } as const;

interface Absent {
  readonly member: FleetMember;
  readonly sinceMs: number;
}

/** What went wrong; null: nothing. Equal seeds give equal stories. */
export async function runEventualSeed(seed: number): Promise<string | null> {
  return new Story(seed).run();
}

class Story {
  readonly #fleet: EventualFleet;
  readonly #seen = new SeenRecords(STORY);
  #absent: Absent[] = [];
  /** null: all members hold everything. */
  readonly #settings: KeyspaceSettings | null;
  /** Of the members as they were seen last. */
  #owners: { readonly of: readonly EventualMember[]; readonly owners: Owners } | null = null;
  #writes = 0;
  #counted = 0;

  constructor(seed: number) {
    this.#settings = seed % 3 === 0 ? resolveSettings({ replicas: 2 }) : null;
    this.#fleet = new EventualFleet(seed, TOMBSTONES_KEPT_MS);
    for (let member = 0; member < 3; member++) this.#fleet.join(this.#clockError());
  }

  async run(): Promise<string | null> {
    const { clock, random } = this.#fleet;
    if (this.#settings !== null) this.#tellSettings(this.#settings);
    for (let step = 0; step < STEPS; step++) {
      this.#act();
      this.#follow();
      await clock.runFor(random.nextBelow(STEP_MS_MAX));
    }
    while (this.#absent.length > 0) this.#comeBack();
    this.#fleet.network.heal();
    if (!(await this.#becomeEqual()))
      return `replicas differ ${CONVERGENCE_LIMIT_MS} ms after everything has healed: ${this.#differences()}`;
    for (const { replica } of this.#settings === null ? this.#fleet.members : []) {
      const objection = this.#seen.objection((key) => replica.get(STORY, key));
      if (objection !== null) return objection;
    }
    return this.#settings === null ? null : this.#objectionToParts();
  }

  #tellSettings(settings: KeyspaceSettings): void {
    const [first] = this.#fleet.members;
    const text = encodeSettings({ settings, erasedMs: 0 });
    void first?.eventual.write(SETTINGS_ID, "story", text, 0, "story", NOT_WAITING);
  }

  /** Where each key is on some members only. */
  #objectionToParts(): string | null {
    const objection = this.#seen.objection((key) => this.#ownersOf(key)[0]?.replica.get(STORY, key));
    if (objection !== null) return objection;
    const parts = new Map<string, LwwRecord>();
    for (const { replica } of this.#fleet.members)
      for (const [key, record] of replica.collections.get(SHARED)?.map.records() ?? []) {
        const known = parts.get(key);
        if (known === undefined || isNewer(record, known)) parts.set(key, record);
      }
    const sum = [...parts.values()].reduce((total, { value }) => total + Number(value), 0);
    return sum === this.#counted ? null : `the counter has ${sum} instead of ${this.#counted}`;
  }

  #ownersOf(key: string): readonly FleetMember[] {
    const { members } = this.#fleet;
    const seen = members[0]?.seen ?? [];
    const [self] = seen;
    if (self === undefined || this.#settings === null) return members;
    if (this.#owners?.of !== seen)
      this.#owners = { of: seen, owners: new Owners(seen, self, this.#settings) };
    const { isOwn, others } = this.#owners.owners.at(branchOf(key));
    return members.filter(({ id }) => others.includes(id) || (isOwn && id === self.id));
  }

  #act(): void {
    const { random, members, network } = this.#fleet;
    const member = this.#draw(members);
    const other = this.#draw(members);
    const chance = random.nextBelow(100);
    if (chance < 60) this.#write(random.nextBelow(5) === 0 ? this.#anybody() : member);
    else if (chance < 68 && member !== other) network.partition(member.address, other.address);
    else if (chance < 84) this.#heal();
    else if (chance < 88) member.process.wallSkewMs = this.#clockError();
    else if (chance < 92 && members.length < MEMBERS_MAX) this.#fleet.join(this.#clockError());
    else if (this.#settings !== null) this.#count(member);
    else if (chance < 94 && members.length > MEMBERS_MIN) this.#end(member);
    else if (chance < 97 && members.length > MEMBERS_MIN) this.#forget(member);
    else if (this.#absent.length > 0) this.#comeBack();
  }

  #write({ eventual }: FleetMember): void {
    const { random } = this.#fleet;
    const value = random.nextBelow(3) === 0 ? null : `write ${++this.#writes}`;
    const key = `key${random.nextBelow(KEYS)}`;
    void eventual.write(STORY, key, value, 0, key, NOT_WAITING);
  }

  /** As `counter.add` does. */
  #count({ eventual }: FleetMember): void {
    const by = this.#fleet.random.nextBetween(-3, 9);
    const part = groupKey(COUNTER, eventual.replica.clock.writer);
    const total = Number(eventual.replica.get(SHARED, part)?.value ?? 0) + by;
    void eventual.write(SHARED, part, String(total), 0, COUNTER, NOT_WAITING);
    this.#counted += by;
  }

  /** Who is forgotten stays alone. */
  #heal(): void {
    this.#fleet.network.heal();
    for (const { member } of this.#absent) this.#fleet.isolate(member);
  }

  /** For good, or it starts again with what was on its disk some time before. */
  #end(member: FleetMember): void {
    const { random, clock } = this.#fleet;
    this.#fleet.end(member);
    this.#seen.lost(member.replica);
    if (random.nextBelow(2) === 0) return;
    const stored = new Replica(randomBootNonce(random), TOMBSTONES_KEPT_MS);
    const untilMs = clock.wallMs() - random.nextBelow(DISK_BEHIND_MS_MAX);
    for (const [id, { map }] of member.replica.collections)
      for (const [key, record] of map.records())
        if (record.stamp.ms <= untilMs) stored.merge({ id, key, record }, clock.wallMs());
    this.#fleet.join(this.#clockError(), stored);
  }

  #forget(member: FleetMember): void {
    this.#fleet.forget(member);
    this.#absent.push({ member, sinceMs: this.#fleet.clock.nowMs() });
  }

  /** Under a new id, with what it had. */
  #comeBack(): void {
    const back = this.#absent.shift();
    if (back === undefined) return;
    const { member, sinceMs } = back;
    if (this.#fleet.clock.nowMs() - sinceMs > ABSENCE_MS_MAX) this.#seen.late(member.replica);
    this.#fleet.end(member);
    this.#fleet.join(this.#clockError(), member.replica);
  }

  /** Nobody has an absent member that was not there before. */
  #follow(): void {
    for (const { replica } of this.#fleet.members) this.#seen.follow(replica);
  }

  async #becomeEqual(): Promise<boolean> {
    for (let waitedMs = 0; waitedMs < CONVERGENCE_LIMIT_MS; waitedMs += LOOK_MS) {
      if (this.#areEqual()) return true;
      await this.#fleet.clock.runFor(LOOK_MS);
    }
    return this.#areEqual();
  }

  #areEqual(): boolean {
    const { members } = this.#fleet;
    if (this.#settings === null) return new Set(members.map(({ replica }) => contentsOf(replica))).size === 1;
    const keys = Array.from({ length: KEYS }, (_, at) => `key${at}`);
    return keys.every((key) => {
      const owners = this.#ownersOf(key);
      // Who has forgotten a deleted key already has the same as who has not.
      const stamps = owners.map(({ replica }) => {
        const record = replica.get(STORY, key);
        return record === undefined || record.value === null ? "" : JSON.stringify(record);
      });
      const isElsewhere = members.some((each) => !owners.includes(each) && each.replica.get(STORY, key));
      return new Set(stamps).size === 1 && !isElsewhere;
    });
  }

  #differences(): string {
    return this.#fleet.members.map(({ replica }) => contentsOf(replica)).join(" / ");
  }

  #anybody(): FleetMember {
    return this.#draw([...this.#fleet.members, ...this.#absent.map(({ member }) => member)]);
  }

  #draw(members: readonly FleetMember[]): FleetMember {
    return members[this.#fleet.random.nextBelow(members.length)] as FleetMember;
  }

  #clockError(): number {
    return this.#fleet.random.nextBetween(-CLOCK_ERROR_MS_MAX, CLOCK_ERROR_MS_MAX);
  }
}

function contentsOf(replica: Replica): string {
  const records = [...(replica.collections.get(STORY)?.map.records() ?? [])];
  const living = records.flatMap(([key, { value }]) => (value === null ? [] : [`${key}: ${value}`]));
  return living.sort().join(", ");
}
