/** An IP address of a machine. */
export interface MachineAddress {
  readonly host: string;
  /** Of an interface that leads nowhere, such as loopback. */
  readonly isInternal: boolean;
}

/** The machine that a node runs on, as it finds itself now. */
export interface Machine {
  /** What it calls itself, in lower case; not what others need to call it. */
  readonly names: readonly string[];
  addresses(): readonly MachineAddress[];
}

/** How much data a process can hold, in accounted bytes (`store/memory-cost.ts`). */
export interface DataBounds {
  /** On V8's heap, where large collections and eventual keyspaces lie. */
  readonly heapBytes: number;
  /** There and outside. */
  readonly allBytes: number;
}

/** Where others reach what listens on this machine. It may get another address while a node runs. */
export interface Whereabouts {
  /** Asked every other second, so it must be cheap. */
  look(): {
    readonly host: string;
    /** Why nobody reaches this machine there, for people; null: nothing is known to be wrong. */
    readonly problem: string | null;
  };
}
