/**
 * A read replica's copy of the users of its source. The replica fetches them before any data, and then every second. It stores them beside
 * its copy, so that a restart never serves that copy to users whom the cluster has shut out.
 */
import type { ClusterMap } from "../../fleet/cluster/cluster-map.ts";
import { FETCH_USERS, USER_LIST } from "../../fleet/cluster/settings/users-call.ts";
import type { LogLevel } from "../../fleet/member/node-events.ts";
import { CremaError } from "../../foundation/base/errors.ts";
import { STALE_MS_MAX } from "../../foundation/base/staleness.ts";
import * as wire from "../../foundation/encoding/wire.ts";
import { WireError } from "../../foundation/encoding/wire-error.ts";
import type { Clock } from "../../foundation/ports/clock.ts";
import type { ClusterClient } from "../client/cluster-client.ts";
import type { Files } from "./files.ts";

const FILE = "users.json";
const DRAFT = "users.draft";

/** The users of one cluster. Without `hasRules` the replica may not see their rules, and all of them are disabled. */
export interface UserList {
  readonly clusterId: string;
  readonly hasRules: boolean;
  readonly users: readonly (readonly [name: string, rules: string])[];
}

const STORED: wire.Codec<UserList> = wire.row({
  clusterId: wire.string,
  hasRules: wire.boolean,
  users: USER_LIST,
});

export interface SourceUsersDeps {
  readonly clock: Clock;
  readonly files: Files | null;
  readonly log: (level: LogLevel, message: string) => void;
}

export class SourceUsers {
  /** null until the users are known. */
  list: UserList | null = null;
  /** Is called when {@link list} has changed. */
  onChange: () => void = () => {};
  /** Is called when {@link isCurrent} has become false. */
  onLapse: () => void = () => {};
  readonly #deps: SourceUsersDeps;
  readonly #ageMsMax: number;
  #confirmedAtMs = Number.NEGATIVE_INFINITY;
  #wasCurrent = false;
  /** The client that has fetched the list, and the version of the cluster map that it came from. */
  #fetched: { readonly client: ClusterClient; readonly version: number } | null = null;
  /** The list that a restart would find. */
  #stored: UserList | null = null;
  #writing: Promise<void> = Promise.resolve();
  #hasWarned = false;

  /** The users may be as old as the data, and 0 means no limit for both. A limit below the bound of members is raised to that. */
  constructor(deps: SourceUsersDeps, maxLagMs: number) {
    this.#deps = deps;
    this.#ageMsMax = maxLagMs === 0 ? Number.POSITIVE_INFINITY : Math.max(maxLagMs, STALE_MS_MAX);
  }

  get isCurrent(): boolean {
    return this.#deps.clock.nowMs() - this.#confirmedAtMs <= this.#ageMsMax;
  }

  /** Loads the stored users, which are as old as the stored copy. Rejects with CREMA_STORE_DAMAGED. */
  async load(confirmedAtMs: number): Promise<void> {
    const { files } = this.#deps;
    if (files === null || !(await files.list()).includes(FILE)) return;
    const pieces: Uint8Array[] = [];
    for await (const piece of files.read(FILE)) pieces.push(piece);
    try {
      this.list = STORED.decode(JSON.parse(Buffer.concat(pieces).toString()));
    } catch (cause) {
      if (!(cause instanceof SyntaxError || cause instanceof WireError)) throw cause;
      const message = `${files.path}/${FILE} is damaged: empty the data directory to copy the source again`;
      throw new CremaError("CREMA_STORE_DAMAGED", message, { cause });
    }
    this.#stored = this.list;
    this.#confirmedAtMs = confirmedAtMs;
  }

  /** Fetches the users. Rejects if no member can confirm them. */
  async refresh(client: ClusterClient): Promise<void> {
    const { clusterId } = client.map as ClusterMap;
    const askedAtMs = this.#deps.clock.nowMs();
    const known = this.#fetched?.client === client ? this.#fetched.version : 0;
    const { version, hasRules, ageMs, users } = await client.askAnyMember(FETCH_USERS, {
      version: known,
      hasRules: this.list?.hasRules === true,
    });
    // A member that is slightly behind the previous one must not bring old users back.
    if (askedAtMs - ageMs < this.#confirmedAtMs && version < known) return;
    this.#fetched = { client, version };
    this.#confirmedAtMs = askedAtMs - ageMs;
    if (!hasRules && users !== null && users.length > 0)
      this.#warnOnce(
        "the cluster's users cannot log in on this replica, because --replica-user lacks the ACL rule +acl|list",
      );
    await this.#adopt(users === null ? (this.list as UserList) : { clusterId, hasRules, users });
  }

  /** Reports a lapse. To be called regularly. */
  check(): void {
    const { isCurrent } = this;
    if (this.#wasCurrent && !isCurrent) this.onLapse();
    this.#wasCurrent = isCurrent;
  }

  /** Resolves when pending writes to the file have ended. */
  settle(): Promise<void> {
    return this.#writing;
  }

  #adopt(list: UserList): Promise<void> {
    if (list !== this.list && JSON.stringify(list) !== JSON.stringify(this.list)) {
      this.list = list;
      this.onChange();
    }
    this.#writing = this.#writing.then(() => this.#store());
    return this.#writing;
  }

  /** A failing disk does not stop the replica, and the next refresh tries again. */
  async #store(): Promise<void> {
    const { list } = this;
    const { files, log } = this.#deps;
    if (files === null || list === null || list === this.#stored) return;
    if (list.users.length === 0 && this.#stored === null) return;
    try {
      if ((await files.list()).includes(DRAFT)) await files.remove(DRAFT);
      await files.append(DRAFT, Buffer.from(JSON.stringify(STORED.encode(list))));
      await files.rename(DRAFT, FILE);
      this.#stored = list;
    } catch (error) {
      log("error", `failed to store the cluster's users: ${String(error)}`);
    }
  }

  #warnOnce(message: string): void {
    if (!this.#hasWarned) this.#deps.log("warn", message);
    this.#hasWarned = true;
  }
}
