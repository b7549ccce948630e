/**
 * The limits on data, scripts and clusters that users meet most often, each with its unit. Other limits are constants in the files that
 * enforce them. `docs/reference/limits.md` lists both kinds.
 */
// @public

/** A key has 1 .. 65,535 bytes. */
export const KEY_BYTES_MAX = 65_535;
/** A value has 0 .. 16 MiB. */
export const VALUE_BYTES_MAX = 16 * 1024 * 1024;
/** A string that grows by writes to its parts, as in Redis. */
export const STRING_BYTES_MAX = 512 * 1024 * 1024;
/** Keys and values of one command or query together, and the values of one answer: they must fit a frame with room to spare. */
export const COMMAND_BYTES_MAX = 24 * 1024 * 1024;
/** A frame on a peer link, header included. A larger one closes the link. */
export const FRAME_BYTES_MAX = 32 * 1024 * 1024;
/** Longest time without use that can be told from a short one: 30 days. */
export const IDLE_MS_MAX = 2_592_000_000;
/** Member metadata in gossip. */
export const MEMBER_META_BYTES_MAX = 512;
export const REPLICATION_FACTOR_MAX = 7;
/** Voters of the system group. */
export const SYSTEM_VOTERS_MAX = 5;
/** Slow requests of Redis clients that a node can keep for SLOWLOG. */
export const SLOW_REQUESTS_KEPT_MAX = 4_096;
/** Accounted bytes of all eventual keyspaces together: every member holds them. */
export const EVENTUAL_BYTES_MAX = 256 * 1024 * 1024;
/** Arguments of one command on a collection: more would take long to read, whatever is done with them. */
export const ARGUMENTS_MAX = 250_000;
/** Steps of one command or transaction; a step is about 20 ns, and counts four times if the work cannot pause. */
export const COMMAND_STEPS_MAX = 400_000_000;
/** Steps after which a log entry starts no further work that has a price: those of two scripts. */
export const ENTRY_STEPS_MAX = 480_000_000;
/** Memory that one command may use for intermediate results, beyond the size of its shard; and that the replies of one transaction may take. */
export const COMMAND_MEMORY_BYTES_MAX = 128 * 1024 * 1024;
/** Strings below a megabyte that one command may read from different keys of a shard. Reading copies them. */
export const COMMAND_COPIED_BYTES_MAX = 256 * 1024 * 1024;
/** Text of one script. */
export const SCRIPT_BYTES_MAX = 1024 * 1024;
/** Tokens of one script or library, from cluster version 3 on. Each takes up to 450 bytes when it is compiled. */
export const SCRIPT_TOKENS_MAX = 300_000;
/** What the compressed parts of one `RESTORE` or `FUNCTION RESTORE` may expand to, with 16 bytes for each member of a packed list. */
export const DUMP_EXPANDED_BYTES_MAX = 64 * 1024 * 1024;
/** Scripts that a shard knows by their names, and their text together; those that were not used for longest are forgotten first. */
export const SCRIPTS_KEPT_MAX = 1_000;
export const SCRIPTS_KEPT_BYTES_MAX = 4 * 1024 * 1024;
/** Text of all libraries of functions together. */
export const LIBRARIES_BYTES_MAX = 4 * 1024 * 1024;
/** Roughly the operations in which a library registers its functions. It does so for every call. */
export const LIBRARY_STEPS_MAX = 1_000_000;
/** The default of `script-max-steps`, roughly the operations of one run. Four million short commands take that, and about 5 s in Redis. */
export const SCRIPT_STEPS_DEFAULT = 1_200_000_000;
/** The step limit of a script in entries below cluster version 9 and on read replicas, and the most that a script counts towards its command and entry. */
export const SCRIPT_STEPS_MAX = 60_000_000;
/** Text and tables that one run of a script may make, whether it still needs them or not. */
export const SCRIPT_MEMORY_BYTES_MAX = 128 * 1024 * 1024;
/** What a script may use in addition for the arguments and replies of its commands. */
export const SCRIPT_DATA_BYTES_MAX = 384 * 1024 * 1024;
/** Permits of one semaphore. */
export const LOCK_PERMITS_MAX = 1_000;
/** Memory of the locks and their waiters in one shard. */
export const LOCK_TABLE_BYTES_MAX = 16 * 1024 * 1024;
/** The leases of one shard. */
export const LEASES_MAX = 100_000;
/** The value of a candidate in an election. */
export const ELECTION_VALUE_BYTES_MAX = 64 * 1024;
/** Earlier lives of one node id that it names when it comes back; the oldest are forgotten first. */
export const FORMER_BOOTS_MAX = 64;
/** Members a cluster map can list, dead ones included. */
export const MEMBERS_MAX = 4_096;
/** The time beyond its drain timeout in which a leaving node still hands over last copies. */
export const DRAIN_OVERTIME_MS_MAX = 300_000;
/** Worker processes of one machine. Their default cluster ports, from 7946, end below the default HTTP port. */
export const WORKERS_MAX = 32;
/** Ids of removed members that a cluster map remembers; older ones are forgotten. */
export const REMOVED_MEMBERS_MAX = 1_024;

/** Pages at each end of a compressed list that stay as they are. Each change looks at them all. */
export const LIST_DEPTH_MAX = 1_000;

/** Reading a string up to this length copies it. The readers of a longer one share its bytes, or one copy of them. */
export const COPIED_BYTES_MAX = 16 * 1024;

/** A key of an embedded store. With the list of a long value's blocks it must fit one block. */
export const LOCAL_KEY_BYTES_MAX = 32 * 1024;
/** A value, collection or session of an embedded store. */
export const LOCAL_VALUE_BYTES_MAX = 256 * 1024 * 1024;

/** The maximum number of characters in `--machine`, which is that of a DNS name and of a Kubernetes node name. */
export const MACHINE_NAME_LENGTH_MAX = 253;
