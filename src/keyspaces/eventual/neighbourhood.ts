/** The members as they are now, and who of them holds what. Computed anew only when something has changed. */
import type { NodeId } from "../../foundation/base/ids.ts";
import type { Collection } from "./collection.ts";
import type { EventualPeers } from "./exchanges.ts";
import { type EventualMember, Owners } from "./owners.ts";
import type { KeyspaceSettings } from "./settings.ts";

export class Neighbourhood {
  readonly #node: Pick<EventualPeers, "self" | "members" | "going">;
  #members: readonly EventualMember[] = [];
  #others: readonly NodeId[] = [];
  #living: readonly NodeId[] = [];
  #owners = new WeakMap<KeyspaceSettings, Owners>();
  /** The members when somebody asked whether they have changed. */
  #text = "";

  constructor(node: Pick<EventualPeers, "self" | "members" | "going">) {
    this.#node = node;
  }

  /** All other members. */
  get others(): readonly NodeId[] {
    this.#look();
    return this.#others;
  }

  /** Of these the ones that the cluster does not hold for dead. */
  get living(): readonly NodeId[] {
    this.#look();
    return this.#living;
  }

  /** Whether there are other members, or they live elsewhere, than when this was asked last. */
  hasChanged(): boolean {
    this.#look();
    const text = JSON.stringify(this.#members);
    if (text === this.#text) return false;
    this.#text = text;
    return true;
  }

  /** The owners of `collection` as of now. Also updates which branches the collection counts as its own. */
  refresh(collection: Collection): Owners {
    const owners = this.ownersOf(collection.settings);
    collection.own(owners);
    return owners;
  }

  /** Who holds what once this member has gone. */
  heirsOf(settings: KeyspaceSettings): Owners {
    const { self } = this.#node;
    const going = this.#node.going?.() ?? [self];
    const others = this.#node.members().filter(({ id }) => !going.includes(id));
    return new Owners(others, { id: self, zone: "", weight: 0, isLiving: false }, settings);
  }

  ownersOf(settings: KeyspaceSettings): Owners {
    this.#look();
    const known = this.#owners.get(settings);
    if (known !== undefined) return known;
    const { self } = this.#node;
    const own = this.#members.find(({ id }) => id === self);
    const owners = new Owners(
      this.#members,
      own ?? { id: self, zone: "", weight: 1, isLiving: true },
      settings,
    );
    this.#owners.set(settings, owners);
    return owners;
  }

  #look(): void {
    const members = this.#node.members();
    if (members === this.#members) return;
    this.#members = members;
    const others = members.filter(({ id }) => id !== this.#node.self);
    this.#others = others.map(({ id }) => id);
    this.#living = others.filter(({ isLiving }) => isLiving).map(({ id }) => id);
    this.#owners = new WeakMap();
  }
}
