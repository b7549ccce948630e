/** Bugs in read leases. @see docs/decisions/0076-read-leases.md */
import type { Mutant } from "./mutant.ts";

const STALE_READ = { world: "read-leases", caughtBy: ["fresh-reads", "scenario"] };

export const READ_LEASE_MUTANTS: readonly Mutant[] = [
  {
    name: "lease-has-no-margin-for-drift",
    what: "A leader honours a lease only for as long as its holder uses it, although the holder's clock is slower.",
    edits: [
      {
        file: "src/consensus/raft/leases/granted-leases.ts",
        find: "nowMs - receivedMs < HONOURED_MS",
        replace: "nowMs - receivedMs < HONOURED_MS / 1.125",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "lease-follows-wall-clock",
    what: "A holder times its lease by the wall clock, which is set back.",
    edits: [
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: " || nowMs - request.askedMs >= LEASE_MS",
        replace: "",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "lease-counts-ticks",
    what: "A holder times its lease by its ticks, which stop while it is paused.",
    edits: [
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "nowMs - request.askedMs >= LEASE_MS",
        replace: "this.tickMs - request.askedMs >= LEASE_MS",
      },
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "  isIdle(nowMs: number): boolean {",
        replace: "  tickMs = 0;\n  isIdle(nowMs: number): boolean {\n    this.tickMs = nowMs;",
      },
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "return this.host.clock.wallMs() - request.askedWallMs < LEASE_MS;",
        replace: "return true;",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "lease-is-checked-before-the-read",
    what: "A read relies on the check that was made for the previous read.",
    edits: [
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "    if (this.isValid(nowMs)) return true;",
        replace:
          "    const wasValid = this.wasValid;\n    this.wasValid = this.isValid(nowMs);\n    if (wasValid || this.wasValid) return true;",
      },
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "  readonly host: LeaseHost;",
        replace: "  readonly host: LeaseHost;\n  wasValid = false;",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "lease-outlasts-a-suspend",
    what: "A holder trusts its monotonic clock alone, which stands still while the machine is suspended.",
    edits: [
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "return this.host.clock.wallMs() - request.askedWallMs < LEASE_MS;",
        replace: "return true;",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "transfer-ignores-leases",
    what: "A leader hands over at once, and its successor assumes that the leases have been returned.",
    edits: [
      {
        file: "src/consensus/raft/leases/leasing.ts",
        find: "else if (transfer !== null || ",
        replace: "else if (",
      },
      {
        file: "src/consensus/raft/transfer.ts",
        find: "awaitsLeases: leading.leases !== null",
        replace: "awaitsLeases: false",
      },
      {
        file: "src/consensus/raft/state.ts",
        find: "null && this.mayHaveLeases)",
        replace: "null && this.mayHaveLeases && !this.handedOver)",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "restart-forgets-leases",
    what: "A replica knows only of the marks that it has appended since its start, and so commits at once when it is elected.",
    edits: [
      {
        file: "src/consensus/raft/state.ts",
        find: "null && this.mayHaveLeases)",
        replace: "null && this.mayHaveLeases && this.sawMark)",
      },
      {
        file: "src/consensus/raft/state.ts",
        find: "  handedOver = false;",
        replace: "  handedOver = false;\n  sawMark = false;",
      },
      {
        file: "src/consensus/raft/state.ts",
        find: '    if (entry.kind !== "membership") return;',
        replace: '    if (entry.kind !== "membership") return;\n    this.sawMark = true;',
      },
    ],
    ...STALE_READ,
  },
  {
    name: "removed-voter-keeps-its-lease",
    what: "A leader stops waiting for a holder as soon as it appends the configuration that removes it.",
    edits: [
      {
        file: "src/consensus/raft/leading.ts",
        find: "of: (node) => (node === self ? this.selfMatch :",
        replace: "of: (node) => (node === self || byNode.get(node)?.departing === true ? this.selfMatch :",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "forced-leader-ignores-leases",
    what: "A new leader looks only at its newest configuration, which a forced recovery has just replaced.",
    edits: [
      {
        file: "src/consensus/raft/state.ts",
        find: "null && this.mayHaveLeases)",
        replace: "null && this.configuration.leases === true)",
      },
    ],
    ...STALE_READ,
    world: "leases-in-recovery",
  },
  {
    name: "leased-read-ignores-unapplied-write",
    what: "A holder answers although it has stored a write of the key, which may be committed.",
    edits: [
      {
        file: "src/consensus/raft/raft.ts",
        find: "null ? state.log.lastIndex :",
        replace: "null ? state.applied :",
      },
    ],
    ...STALE_READ,
  },
  {
    name: "leased-read-ignores-unapplied-wait",
    what: "A holder looks for blocked clients only in its applied state, and misses the job that a later push makes one of them move.",
    edits: [
      {
        file: "src/requests/replica/leases/written-keys.ts",
        find: "keys === null || this.#lastUnknown > applied",
        replace: "keys === null || applied < 0",
      },
    ],
    world: "leased-queues",
    caughtBy: ["waiting"],
  },
  {
    name: "leased-read-ignores-split",
    what: "A holder treats an unapplied split as an entry that changes no key.",
    edits: [
      {
        file: "src/requests/replica/leases/written-keys.ts",
        find: 'if (changes === "no-key")',
        replace: 'if (changes === "no-key" || command.type === "split")',
      },
    ],
    ...STALE_READ,
  },
  {
    name: "leased-read-ignores-merge",
    what: "A holder treats the unapplied end of its shard as an entry that changes no key.",
    edits: [
      {
        file: "src/requests/replica/leases/written-keys.ts",
        find: 'if (changes === "no-key")',
        replace: 'if (changes === "no-key" || command.type === "merge")',
      },
    ],
    ...STALE_READ,
  },
  {
    name: "leased-read-ignores-expiry",
    what: "A holder judges expiry by the leader's time at the grant.",
    edits: [
      {
        file: "src/consensus/raft/leases/held-lease.ts",
        find: "machineMs + (this.#readAtMs - askedMs) * ratio",
        replace: "machineMs + 0 * askedMs * ratio",
      },
    ],
    ...STALE_READ,
  },
];
