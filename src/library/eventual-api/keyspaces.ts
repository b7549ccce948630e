/** All eventual keyspaces of a cluster, as a program sets them up. */
// @public

import type { KeyspaceSettings } from "../../keyspaces/eventual/settings.ts";
import { resolveSettings } from "../../keyspaces/eventual/settings.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { readOptions } from "../../requests/contracts/call-options.ts";
import { keyError } from "../../requests/replica/request-limits.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { KeyspaceApi, KeyspaceStatus } from "./keyspace-api.ts";

/** Manages eventual keyspaces. A keyspace needs no set-up: by default, every member holds all of it in memory. */
export class Keyspaces {
  readonly #api: KeyspaceApi;

  constructor(api: KeyspaceApi) {
    this.#api = api;
  }

  /**
   * Sets or replaces the settings of a keyspace. Its data remains and moves to its new owners. Other members learn of
   * the change as soon as they are reachable. Rejects with `TypeError` or `RangeError` for invalid settings.
   */
  async create(name: string, settings: Partial<KeyspaceSettings> = {}): Promise<void> {
    await this.#api.create(binaryName(name), resolveSettings(readOptions(settings, {})));
  }

  /** Removes a keyspace and everything written to it so far. Returns false if it did not exist. */
  async drop(name: string): Promise<boolean> {
    return await this.#api.drop(binaryName(name));
  }

  /** Returns the keyspaces that have settings or data, sorted by name. */
  async list(): Promise<readonly KeyspaceStatus[]> {
    return (await this.#api.list()).map((status) => ({ ...status, name: textFromBinary(status.name) }));
  }

  /**
   * Compares this node's data with all other members now, which otherwise happens every 5 s. Returns the number of
   * members that responded.
   */
  async repair(): Promise<number> {
    return await this.#api.repair();
  }
}

limitArguments(Keyspaces.prototype, {
  sync: {},
  async: { list: 0, repair: 0, drop: 1, create: 2 },
});

function binaryName(name: string): string {
  if (typeof name !== "string") throw new TypeError("a keyspace name must be a string");
  const binary = binaryFromText(name);
  const error = keyError(binary);
  if (error !== null) throw error;
  return binary;
}
