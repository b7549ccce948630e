/** All eventual keyspaces of a cluster, as a program sets them up. */
import type { KeyspaceSettings } from "../../eventual/settings.ts";
import { resolveSettings } from "../../eventual/settings.ts";
import { keyError } from "../../replica/request-limits.ts";
import { binaryFromText, textFromBinary } from "../../wire/binary-text.ts";
import type { KeyspaceApi, KeyspaceStatus } from "./keyspace-api.ts";

/** A keyspace needs no setting up: without it, every member holds all of it in memory. */
export class Keyspaces {
  readonly #door: KeyspaceApi;

  constructor(door: KeyspaceApi) {
    this.#door = door;
  }

  /**
   * Gives a keyspace settings, whether it has others or none. What is in it stays, and moves to where it belongs now. The other members hear of it at once, or when
   * they can be reached. Rejects with `TypeError` or `RangeError` for settings that are none.
   */
  async create(name: string, settings: Partial<KeyspaceSettings> = {}): Promise<void> {
    await this.#door.create(binaryName(name), resolveSettings(settings));
  }

  /** Removes a keyspace with all that was written to it before. False: there was none. */
  async drop(name: string): Promise<boolean> {
    return await this.#door.drop(binaryName(name));
  }

  /** Those that have settings, or something in them, by name. */
  async list(): Promise<readonly KeyspaceStatus[]> {
    return (await this.#door.list()).map((status) => ({ ...status, name: textFromBinary(status.name) }));
  }

  /** Has the node compare what it holds with all other members now; else it does so every 5 s. Resolves to how many of them have answered. */
  async repair(): Promise<number> {
    return await this.#door.repair();
  }
}

function binaryName(name: string): string {
  if (typeof name !== "string") throw new TypeError("a keyspace is named by a string");
  const binary = binaryFromText(name);
  const error = keyError(binary);
  if (error !== null) throw error;
  return binary;
}
