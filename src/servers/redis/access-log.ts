/** What users were refused for lack of a right, and who was not let in: for ACL LOG. */

export type DenialReason = "auth" | "channel" | "command" | "key";

/** Where it was asked for: by itself, or in a transaction. */
export type DenialContext = "toplevel" | "multi";

/** What a user may not do. */
export interface Denial {
  readonly reason: DenialReason;
  /** The command, the key, the channel, or with `auth` the command that brought a wrong password. */
  readonly object: string;
  /** As given, for nobody has to be called so. */
  readonly username: string;
}

interface NotedDenial extends Denial {
  readonly context: DenialContext;
}

export interface AccessLogEntry extends NotedDenial {
  readonly id: number;
  readonly count: number;
  /** By the wall clock. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** Who asked last, as CLIENT INFO describes it. */
  readonly client: string;
}

const KEPT_MAX = 128;
/** The same happens again within so long: it counts as one entry. */
const GROUPING_MS = 60_000;
const CHARACTERS_MAX = 256;

export class AccessLog {
  /** The youngest first. */
  #entries: readonly AccessLogEntry[] = [];
  #nextId = 0;

  /** `client`: who asked, as CLIENT INFO describes it. */
  note({ reason, context, object, username }: NotedDenial, nowMs: number, client: string): void {
    const denial = { reason, context, object: shortened(object), username: shortened(username) };
    const same = this.#entries.find(
      (entry) => nowMs - entry.updatedMs <= GROUPING_MS && isSame(entry, denial),
    );
    const entry: AccessLogEntry = {
      ...denial,
      id: same?.id ?? this.#nextId++,
      count: (same?.count ?? 0) + 1,
      createdMs: same?.createdMs ?? nowMs,
      updatedMs: nowMs,
      client,
    };
    this.#entries = [entry, ...this.#entries.filter((each) => each !== same)].slice(0, KEPT_MAX);
  }

  /** The youngest first. */
  latest(count: number): readonly AccessLogEntry[] {
    return this.#entries.slice(0, count);
  }

  clear(): void {
    this.#entries = [];
  }
}

function isSame(left: NotedDenial, right: NotedDenial): boolean {
  return (
    left.reason === right.reason &&
    left.context === right.context &&
    left.object === right.object &&
    left.username === right.username
  );
}

/** A key may be long, and a name may be anything. */
function shortened(text: string): string {
  return text.length <= CHARACTERS_MAX ? text : `${text.slice(0, CHARACTERS_MAX)}...`;
}
