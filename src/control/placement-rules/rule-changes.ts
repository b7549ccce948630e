/**
 * Adds and removes placement rules. A change is announced in the cluster map, every shard fences the keys that it would move and proves
 * that it has none, and only then the map gets the new rules. `rule-sweep.ts` finishes what a crash leaves behind.
 * @see docs/decisions/0059-placement-rules.md
 */

import { ruleChange, ruleStateOf } from "../../fleet/cluster/settings/rule-state.ts";
import type { Member } from "../../fleet/member/member.ts";
import { databaseOf, keyOf } from "../../foundation/base/databases.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import type { NodeId, ShardId } from "../../foundation/base/ids.ts";
import {
  patternProblem,
  patternsOf,
  RULES_MAX,
  type RuleState,
} from "../../foundation/sharding/key-rules.ts";
import type { PlacementApi } from "../../requests/contracts/placement-api.ts";
import { promisedReply } from "../../requests/contracts/promised-reply.ts";
import type { Router } from "../../requests/routing/router.ts";
import type { SetPlacementOp } from "../../storage/shard/ops/set-placement.ts";
import { FOREIGN_KEY } from "../../storage/shard/queries/foreign-key.ts";
import { textFromBinary } from "../../storage/shard-codec/binary-text.ts";

export const STEP_TIMEOUT_MS = 5_000;
const SHOWN_BYTES_MAX = 200;

export interface PlacingNode extends Member {
  readonly router: Router;
}

export function placementOpFor(router: Router, shard: ShardId, state: RuleState): SetPlacementOp {
  const { shardCount, foundingShards, keyHash } = router.shardMap.layout;
  const { epoch, rules, next, movedRevision } = state;
  return {
    type: "set-placement",
    placement: { shard, shardCount, foundingShards, keyHash, epoch, rules, next, movedRevision },
  };
}

/** Ends the change that `pending` announced, unless it has ended. */
export function cancelChange({ control }: Member, pending: RuleState): Promise<unknown> {
  const cancelled = ruleChange({ ...pending, epoch: pending.epoch + 1, next: null });
  return control.settings.change(
    (settings) => (ruleStateOf(settings).epoch === pending.epoch ? [cancelled] : []),
    STEP_TIMEOUT_MS,
  );
}

export class RuleChanges {
  readonly #node: PlacingNode;

  constructor(node: PlacingNode) {
    this.#node = node;
  }

  list(): readonly string[] {
    return patternsOf(this.#node.control.map?.keyRules ?? "");
  }

  /** Resolves with the members that have not confirmed the result. @see PlacementApi for the errors */
  async change(action: "add" | "remove", pattern: string, by: string): Promise<readonly NodeId[]> {
    const { control, log } = this.#node;
    const problem = patternProblem(pattern);
    if (problem !== null) throw new RangeError(`invalid placement rule: ${problem}`);
    // An empty change brings this node's copy of the settings up to date.
    await control.settings.change(() => [], STEP_TIMEOUT_MS);
    const before = ruleStateOf(control.map?.shared);
    if (before.next !== null) throw inProgress();
    const others = patternsOf(before.rules).filter((each) => each !== pattern);
    if (action === "add" && others.length >= RULES_MAX)
      throw new RangeError(`a cluster has at most ${RULES_MAX} placement rules`);
    const next = (action === "add" ? [...others, pattern].sort() : others).join(" ");
    if (next === before.rules && action === "add") return [];
    if (next === before.rules) throw new RangeError(`there is no placement rule '${pattern}'`);

    const pending = { ...before, epoch: before.epoch + 1, next };
    const what = `cannot ${action} the placement rule '${pattern}'`;
    const { shardCount } = control.map ?? {};
    const refuseDuringSplit = (): void => {
      if (control.map?.split === undefined && control.map?.shardCount === shardCount) return;
      throw new CremaError("CREMA_BUSY", `${what}: the shards are being split or merged`, {
        retryable: true,
      });
    };
    refuseDuringSplit();
    // This first pass disturbs no request, and leaves only the newest keys for the pass behind the fence.
    const checked = await this.#checkAll(pending, new Map(), what);
    await this.#replace(before, pending);
    let after: RuleState;
    try {
      // No doubling begins while a change is announced.
      refuseDuringSplit();
      after = await this.#prepare(pending, checked, what);
    } catch (error) {
      await cancelChange(this.#node, pending).catch((failure: unknown) =>
        log(
          "warn",
          `failed to cancel a change of the placement rules, which will expire: ${String(failure)}`,
        ),
      );
      throw error instanceof CremaError && error.ambiguous
        ? new CremaError(error.code, `${what}: ${error.message}`, { retryable: true, cause: error })
        : error;
    }
    const unconfirmed = await this.#replace(pending, after);
    log("info", `placement rule '${pattern}' was ${action === "add" ? "added" : "removed"} ${by}`);
    await this.#install(after).catch((failure: unknown) =>
      log("warn", `a shard will learn the placement rules when it has a leader: ${String(failure)}`),
    );
    return unconfirmed;
  }

  /** Fences the keys on every shard and checks them again. Returns the state that completes the change. */
  async #prepare(
    pending: RuleState,
    checked: ReadonlyMap<ShardId, number>,
    what: string,
  ): Promise<RuleState> {
    const { router } = this.#node;
    await this.#install(pending);
    const revisions = await this.#checkAll(pending, checked, what);
    // This transaction changes nothing. In the change stream it orders a key's removal on its old shard before its creation on the new one.
    const steps = router.shardMap.ids.map((shard) => ({
      shard,
      command: placementOpFor(router, shard, pending),
      query: null,
    }));
    await promisedReply((sink) => router.transact(steps, [], STEP_TIMEOUT_MS, sink));
    const movedRevision = Math.max(...revisions.values());
    return { epoch: pending.epoch + 1, rules: pending.next ?? "", next: null, movedRevision };
  }

  async #install(state: RuleState): Promise<void> {
    const { router } = this.#node;
    await Promise.all(
      router.shardMap.ids.map((shard) =>
        promisedReply((sink) =>
          router.write(shard, placementOpFor(router, shard, state), STEP_TIMEOUT_MS, sink),
        ),
      ),
    );
  }

  /** Checks the keys that were created after the revisions in `from`. Returns the revisions that it reached. */
  async #checkAll(
    pending: RuleState,
    from: ReadonlyMap<ShardId, number>,
    what: string,
  ): Promise<ReadonlyMap<ShardId, number>> {
    const { router } = this.#node;
    let hasFailed = false;
    const check = async (shard: ShardId): Promise<readonly [ShardId, number]> => {
      const { placement } = placementOpFor(router, shard, pending);
      let after = from.get(shard) ?? 0;
      while (!hasFailed) {
        const query = { type: "foreign-key", placement, after } as const;
        const reply = await promisedReply((sink) =>
          router.read(shard, query, "linearizable", STEP_TIMEOUT_MS, sink),
        );
        const [outcome, revision, key] = reply as readonly [number, number, string | null];
        if (key !== null) throw obstacle(what, key, outcome === FOREIGN_KEY.awaited);
        after = revision;
        if (outcome === FOREIGN_KEY.none) break;
      }
      return [shard, after];
    };
    try {
      return new Map(await Promise.all(router.shardMap.ids.map(check)));
    } finally {
      hasFailed = true;
    }
  }

  #replace(before: RuleState, after: RuleState): Promise<readonly NodeId[]> {
    return this.#node.control.settings.change((settings) => {
      if (ruleStateOf(settings).epoch !== before.epoch) throw inProgress();
      return [ruleChange(after)];
    }, STEP_TIMEOUT_MS);
  }
}

/** Creates the API for placement rules. `current` returns the node's current instance. */
export function placementApi(current: () => { readonly placement: RuleChanges }): PlacementApi {
  return {
    list: () => current().placement.list(),
    change: async (action, pattern, by) => ({
      unconfirmed: await current().placement.change(action, pattern, by),
    }),
  };
}

function inProgress(): CremaError {
  const message = "another change of the placement rules is in progress, or this one took too long: retry";
  return new CremaError("CREMA_BUSY", message, { retryable: true });
}

function obstacle(what: string, name: string, isAwaited: boolean): CremaError {
  const database = databaseOf(name);
  const key =
    JSON.stringify(textFromBinary(keyOf(name).slice(0, SHOWN_BYTES_MAX))) +
    (database === 0 ? "" : ` in database ${database}`);
  const why = isAwaited
    ? `a blocked client waits for the key ${key}, which would change shards. Stop such clients first`
    : `the key ${key} exists and would change shards. Delete all keys that the pattern matches first`;
  return new CremaError("CREMA_PLACEMENT_REFUSED", `${what}: ${why}`);
}
