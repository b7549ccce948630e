/**
 * Keeps a node's calls in the order in which they were made, while writes wait for their timestamps. A call waits only for earlier calls
 * on the same group, or on the whole keyspace, and only until those have been applied here. With nothing to wait for it runs at once.
 */

/** The latest waiting calls of one keyspace. Each promise resolves when its call has been started. */
interface Waiting {
  whole: Promise<void> | null;
  readonly groups: Map<string, Promise<void>>;
}

export class CallQueue {
  readonly #keyspaces = new Map<string, Waiting>();

  /** Resolves when the calls that wait now have been started; null if none waits. */
  get drained(): Promise<unknown> | null {
    return this.#keyspaces.size === 0 ? null : Promise.all([...this.#keyspaces.values()].flatMap(allOf));
  }

  /**
   * Runs `call` after `ready`, which must not reject, and after the earlier calls on `groups` of `keyspace`. `groups` null stands for the
   * whole keyspace. `call` gets the value of `ready`, or null without one.
   */
  run<Ready, Result>(
    keyspace: string,
    groups: readonly string[] | null,
    ready: Promise<Ready> | null,
    call: (ready: Ready | null) => Promise<Result>,
  ): Promise<Result> {
    const known = this.#keyspaces.get(keyspace);
    if (known === undefined && ready === null) return call(null);
    const waiting: Waiting = known ?? { whole: null, groups: new Map() };
    const earlier =
      groups === null
        ? allOf(waiting)
        : [waiting.whole, ...groups.map((group) => waiting.groups.get(group))].flatMap((each) => each ?? []);
    if (earlier.length === 0 && ready === null) return call(null);

    let markStarted: () => void = () => {};
    const started = new Promise<void>((resolve) => {
      markStarted = resolve;
    });
    this.#keyspaces.set(keyspace, waiting);
    if (groups === null) waiting.whole = started;
    else for (const group of groups) waiting.groups.set(group, started);
    return Promise.all([ready, Promise.all(earlier)]).then(([value]) => {
      if (waiting.whole === started) waiting.whole = null;
      for (const group of groups ?? [])
        if (waiting.groups.get(group) === started) waiting.groups.delete(group);
      if (waiting.whole === null && waiting.groups.size === 0 && this.#keyspaces.get(keyspace) === waiting)
        this.#keyspaces.delete(keyspace);
      markStarted();
      return call(value);
    });
  }
}

function allOf({ whole, groups }: Waiting): Promise<void>[] {
  return [...(whole === null ? [] : [whole]), ...groups.values()];
}
