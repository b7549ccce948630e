/** A set of an eventual keyspace as a program uses it. */

import { KEY_BYTES_MAX } from "../../foundation/base/limits.ts";
import { limitArguments } from "../../requests/contracts/argument-counts.ts";
import { binaryFromText, textFromBinary } from "../../storage/shard-codec/binary-text.ts";
import type { EventualOptions, KeyspaceApi } from "./keyspace-api.ts";

const NO_OPTIONS: EventualOptions = Object.freeze({});

/** An eventually consistent set of strings of up to 65,535 bytes each. */
export class EventualSet {
  readonly #keyspace: string;
  readonly #key: string;
  readonly #api: KeyspaceApi;
  readonly #check: (options: EventualOptions) => EventualOptions;

  /** `keyspace` and `key` are binary. `check` throws for options that are none. */
  constructor(
    keyspace: string,
    key: string,
    api: KeyspaceApi,
    check: (options: EventualOptions) => EventualOptions,
  ) {
    this.#keyspace = keyspace;
    this.#key = key;
    this.#api = api;
    this.#check = check;
  }

  /** Adds members. */
  async add(members: string | readonly string[], options: EventualOptions = NO_OPTIONS): Promise<void> {
    await this.#api.include(this.#keyspace, this.#key, binaryMembers(members), this.#check(options));
  }

  /** Removes members. Returns how many of them this node knew. */
  async delete(members: string | readonly string[], options: EventualOptions = NO_OPTIONS): Promise<number> {
    return await this.#api.exclude(this.#keyspace, this.#key, binaryMembers(members), this.#check(options));
  }

  /** Returns whether `member` is in the set. */
  async has(member: string, options: EventualOptions = NO_OPTIONS): Promise<boolean> {
    return (await this.members(options)).includes(member);
  }

  /** Returns all members, in no particular order. */
  async members(options: EventualOptions = NO_OPTIONS): Promise<readonly string[]> {
    const members = await this.#api.members(this.#keyspace, this.#key, this.#check(options));
    return members.map(textFromBinary);
  }
}

limitArguments(EventualSet.prototype, {
  sync: {},
  async: { members: 1, add: 2, delete: 2, has: 2 },
});

function binaryMembers(members: string | readonly string[]): readonly string[] {
  return (typeof members === "string" ? [members] : members).map((member) => {
    const binary = binaryFromText(member);
    if (binary.length > KEY_BYTES_MAX)
      throw new RangeError(`a member may have at most ${KEY_BYTES_MAX} bytes, got ${binary.length}`);
    return binary;
  });
}
