/** The call with which a read replica fetches the cluster's users. A member responds only with users that it has just confirmed. */
import { CremaError } from "../../../foundation/base/errors.ts";
import { someRules } from "../../../foundation/base/selectors.ts";
import * as wire from "../../../foundation/encoding/wire.ts";
import { defineQuery } from "../../../network/transport/call.ts";
import type { Rpc } from "../../../network/transport/rpc.ts";
import type { MapConfirmation } from "../map-confirmation.ts";
import type { MapStore } from "../map-store.ts";
import { awaitsRestoredSettings, RESTORING } from "./restore-state.ts";
import { NO_SHARED_SETTINGS } from "./shared-settings.ts";

/** A confirmation of this age is not repeated, so that many replicas share one. */
const SHARED_FOR_MS = 1_000;
/** What a caller without the right to see the rules gets for each user. */
const DISABLED = "off -@all";

/** Names and rules, as binary strings. */
export const USER_LIST: wire.Codec<readonly (readonly [name: string, rules: string])[]> = wire.list(
  wire.tuple(wire.string, wire.string),
);

/** The request names the last response. `users` is null if the response would be the same. */
export const FETCH_USERS = defineQuery("cluster.users", {
  request: wire.row({ version: wire.natural, hasRules: wire.boolean }),
  response: wire.row({
    version: wire.natural,
    hasRules: wire.boolean,
    ageMs: wire.natural,
    users: wire.nullable(USER_LIST),
  }),
  isForClients: true,
  timeoutMs: 2_500,
});

/** Serves {@link FETCH_USERS}. The rules contain password hashes, so a user login needs the right of `ACL LIST` for them. */
export function serveUsers(calls: Pick<Rpc, "handle">, store: MapStore, confirmation: MapConfirmation): void {
  calls.handle(FETCH_USERS, async (known, _from, _timeoutMs, login) => {
    if (confirmation.ageMs > SHARED_FOR_MS) await confirmation.renew();
    if (!confirmation.isCurrent)
      throw new CremaError("CREMA_NO_QUORUM", "the cluster's users cannot be confirmed without a majority", {
        retryable: true,
      });
    const shared = store.map?.shared ?? NO_SHARED_SETTINGS;
    if (awaitsRestoredSettings(shared))
      throw new CremaError("CREMA_NOT_READY", RESTORING, { retryable: true });
    const { version } = store;
    const hasRules = login === undefined || someRules(login.user, (rules) => rules.mayRun("acl", "list"));
    const users =
      version === known.version && hasRules === known.hasRules
        ? null
        : [...shared.user].map(([name, rules]) => [name, hasRules ? rules : DISABLED] as const);
    return { version, hasRules, ageMs: Math.ceil(confirmation.ageMs), users };
  });
}
