/** One node's ownership of a backup location: it takes claims, renews the latest, and notices when a later writer has deposed it. */
import {
  ancestorsOf,
  LOCATION_MARK,
  PREDECESSOR,
  RESTORED_AT,
} from "../../../fleet/cluster/settings/restore-state.ts";
import type { Member } from "../../../fleet/member/member.ts";
import type { ObjectStore } from "../object-store.ts";
import {
  type Claim,
  claimName,
  encodeClaim,
  type LocationView,
  listClaims,
  markOf,
  readClaim,
  type Tail,
  viewLocation,
} from "./claims.ts";
import { CLAIMS, writerAfter } from "./layout.ts";
import { isSameLocation, locationName } from "./predecessor.ts";
import type { Retention } from "./retention.ts";
import { LEASE_MS, type Lineage, LocationRefused, refusalOf } from "./succession.ts";

/** The number of claims that pruning keeps. An earlier claim is the fallback for a lost or damaged one. */
const CLAIMS_KEPT = 2;
const LEASE_POLL_MS = 2_500;

/** Another writer holds the location, so this one must store nothing more. */
export class Deposed extends Error {
  override readonly name = "Deposed";

  constructor() {
    super("another writer has taken the location over");
  }
}

export class Ownership {
  tail: Tail | null = null;
  /** The last heartbeat did not find this node's claim, so other objects may be lost too. */
  wasClaimLost = false;
  readonly #node: Member;
  readonly #store: ObjectStore;
  readonly #term: number;
  readonly #retention: Retention;
  #held: { readonly number: number; claim: Claim } | null = null;
  /** The last view, if it showed the location as this cluster's or as free for it. */
  #admitted: LocationView | null = null;
  /** Serializes operations, so that a check does not mistake this node's next claim for another writer's. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(node: Member, store: ObjectStore, term: number, retention: Retention) {
    this.#node = node;
    this.#store = store;
    this.#term = term;
    this.#retention = retention;
  }

  get isAdmitted(): boolean {
    return this.#admitted !== null;
  }

  /** Whether segments were stored that the claim does not record yet. */
  get hasNewTail(): boolean {
    const recorded = this.#held?.claim.tail;
    return recorded?.chain !== this.tail?.chain || recorded?.sequence !== this.tail?.sequence;
  }

  /** Whether this node may delete old backups. That needs no claim, because a full store would refuse to create one. */
  mayPrune({ owner, claim }: LocationView): boolean {
    if (owner === this.#node.control.clusterId) return true;
    return owner === this.#admitted?.owner && JSON.stringify(claim) === JSON.stringify(this.#admitted.claim);
  }

  /**
   * Returns a view for {@link claim}, once the location is this cluster's or free. Rejects if another cluster still writes, and with
   * {@link LocationRefused}. `takesOver` waives the lineage check, never the lease. `pause` may reject to end the wait.
   */
  async admission(takesOver: () => boolean, pause: (ms: number) => Promise<void>): Promise<LocationView> {
    const { control, log } = this.#node;
    let firstMark: string | null = null;
    // Only the pauses count as silence: a store that is slow for this node may be as slow for the owner.
    for (let silentMs = 0; ; silentMs += LEASE_POLL_MS) {
      const recent = await viewLocation(this.#store, "recent");
      const view = recent.owner === control.clusterId ? recent : await viewLocation(this.#store);
      if (view.owner === null || view.owner === control.clusterId) return this.#admit(view);
      const mark = await markOf(this.#store, view);
      const refusal = takesOver() ? null : refusalOf(view, mark, this.#lineage(view));
      if (refusal !== null) {
        this.#admitted = null;
        throw new LocationRefused(refusal);
      }
      if (view.claim?.isReleased === true) return this.#admit(view);
      firstMark ??= mark;
      if (mark !== firstMark) throw new Error(`cluster ${view.owner} still writes to the location`);
      if (silentMs >= LEASE_MS) return this.#admit(view);
      if (silentMs === 0)
        log("info", `backups begin when cluster ${view.owner} has written nothing for ${LEASE_MS / 1_000} s`);
      await pause(LEASE_POLL_MS);
    }
  }

  /** Creates the claim after those of `view`. Rejects with {@link Deposed} if another writer was faster. */
  claim(view: LocationView): Promise<Claim> {
    return this.#serialized(async () => {
      const number = Math.max(view.numbers.at(-1) ?? 0, this.#held?.number ?? 0) + 1;
      const claim = this.#claimAfter(view);
      if (!(await this.#store.create(`${CLAIMS}/${claimName(number)}`, encodeClaim(claim))))
        throw new Deposed();
      this.#held = { number, claim };
      this.tail = claim.tail;
      await this.#confirm();
      return claim;
    });
  }

  /** Checks the claim, and rejects with {@link Deposed} if it is superseded. Otherwise later writers see all that is stored so far. */
  confirm(): Promise<void> {
    return this.#serialized(() => this.#confirm());
  }

  /** Rewrites the claim as a heartbeat, which also replaces a lost claim. A released claim stays released. */
  renew(releases = false): Promise<void> {
    return this.#serialized(async () => {
      const held = this.#held;
      if (held === null || held.claim.isReleased) return;
      // Listings are expensive, and a heartbeat after a later claim is harmless. Downloads cost less than a tenth.
      const [own, next] = await Promise.all(
        [0, 1].map((later) => readClaim(this.#store, held.number + later)),
      );
      this.wasClaimLost = own === null;
      if (next !== null || own?.node !== held.claim.node) await this.#confirm();
      const heartbeat = held.claim.heartbeat + 1;
      held.claim = {
        ...held.claim,
        heartbeat,
        isReleased: releases,
        isEnding: this.#node.lifecycle.isEnding,
        tail: this.tail,
        headAges: this.#retention.headAges,
      };
      await this.#store.put(`${CLAIMS}/${claimName(held.number)}`, encodeClaim(held.claim));
    });
  }

  async deleteOldClaims({ numbers }: LocationView): Promise<void> {
    await this.#store.delete(CLAIMS, numbers.slice(0, -CLAIMS_KEPT).map(claimName));
  }

  #admit(view: LocationView): LocationView {
    this.#admitted = view;
    this.#retention.adopt(view.claim?.headAges ?? []);
    return view;
  }

  async #confirm(): Promise<void> {
    if (this.#held === null) throw new Deposed();
    const { number, claim } = this.#held;
    const [numbers, stored] = await Promise.all([listClaims(this.#store), readClaim(this.#store, number)]);
    // Without conditional writes, two nodes can create the same claim.
    if (numbers.some((other) => other > number) || (stored ?? claim).node !== claim.node) throw new Deposed();
  }

  #claimAfter(view: LocationView): Claim {
    const { control, nodeId } = this.#node;
    const cluster = control.clusterId ?? "";
    const recorded = [
      ...view.chains.map((chain) => ({ ...chain, writer: chain.firstWriter })),
      ...view.heads.map(({ chain, writer }) => ({ ...chain, writer })),
      ...[view.claim, this.#held?.claim].flatMap((claim) => claim ?? []),
    ];
    const generation = recorded.reduce(
      (highest, each) => Math.max(highest, each.generation + (each.cluster === cluster ? 0 : 1)),
      1,
    );
    const writers = recorded.filter((each) => each.generation === generation).map(({ writer }) => writer);
    return {
      cluster,
      node: nodeId,
      generation,
      writer: writerAfter(writers, this.#term),
      heartbeat: 0,
      isReleased: false,
      isEnding: this.#node.lifecycle.isEnding,
      origin: view.claim?.cluster === cluster ? view.claim.origin : this.#lineage(view).origin,
      ancestors: ancestorsOf(control.map),
      tail: this.#inheritedTail(view),
      headAges: this.#retention.headAges,
    };
  }

  /** A cluster that has released the location left its data unchanged until this one began to serve. */
  #inheritedTail({ claim }: LocationView): Tail | null {
    if (claim?.tail == null || !claim.isReleased) return claim?.tail ?? null;
    const restoredAtMs = Number(this.#node.control.map?.shared?.restore.get(RESTORED_AT) ?? 0);
    return { ...claim.tail, untilMs: Math.max(claim.tail.untilMs ?? 0, restoredAtMs) };
  }

  #lineage({ heads }: LocationView): Lineage {
    const { control, options } = this.#node;
    const restore = control.map?.shared?.restore;
    const predecessor = restore?.get(PREDECESSOR) ?? null;
    const from = locationName(options.restoreFrom);
    const isFromHere =
      isSameLocation(from, options.backupTo) || heads.some(({ chain }) => chain.cluster === predecessor);
    return {
      predecessor,
      restoredMark: restore?.get(LOCATION_MARK) ?? null,
      origin: from === "" || isFromHere ? null : from,
    };
  }

  #serialized<Result>(operation: () => Promise<Result>): Promise<Result> {
    const result = this.#queue.then(operation, operation);
    this.#queue = result;
    return result;
  }
}
