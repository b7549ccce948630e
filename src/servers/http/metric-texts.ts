/**
 * The help text of each metric in `/metrics`: its unit, when it changes, and what a high value means. Names have no prefix here.
 * docs/reference/metrics.md is generated from these texts. prom-client describes the metrics of the process and of Node.js.
 */

/** The help text of a metric. The counters of a custom log store get a generic one. */
export function metricText(name: string): string {
  return METRIC_TEXTS[name] ?? `${name.replaceAll("_", " ")}, counted by this node's log store`;
}

/** The help texts by metric name, under the headings of the metrics reference. */
export const METRIC_GROUPS: Readonly<Record<string, Readonly<Record<string, string>>>> = Object.freeze({
  Requests: {
    writes_total:
      "Writes of Redis, HTTP and embedded callers of this node, and of each CremaClient that reports to it. A request counts once in the cluster, whichever nodes serve it.",
    reads_total: "Reads, counted as writes_total is.",
    request_duration_seconds:
      "Duration of those reads and writes, by entrance (redis, http, embedded or client) and kind (read or write).",
    shard_reads_total:
      "Queries that this node sent to shards, its own and the parts of cross-shard reads included.",
    local_reads_total: "Reads served from a local replica without contacting the leader.",
    replica_reads_total:
      "Linearizable reads served from a local replica, after one other voter or a write has confirmed them.",
    leased_reads_total: "Linearizable reads served from a local replica under a read lease.",
    lease_clock_faults_total:
      "Times that this node suspended its read leases because a clock jumped or drifted.",
    request_failures_total:
      "Reads and writes of this node's clients that failed or were refused. The error codes are in docs/reference/errors.md.",
    request_retries_total:
      "Internal retries, which clients do not see. Grows while a shard has no leader; steady growth means that leaders change or are overloaded.",
    requests_busy_total:
      "Requests refused with CREMA_BUSY because a queue was full. A steady rate means overload: add nodes or reduce the load.",
    requests_outstanding: "Requests of this node's clients that are waiting for a reply.",
    sessions_opened_total:
      "Sessions opened to deduplicate writes: one per shard that this node writes to, and another after a long idle period.",
    cross_shard_requests_total:
      "Commands, scripts and transactions that this node ran on copies of keys from several shards.",
    cross_shard_commits_total: "Batches in which those requests were committed.",
    cross_shard_conflicts_total: "Batches that had to run again because one of their keys had changed.",
    requests_forwarded_total: "Requests forwarded to a leader on another node.",
    requests_served_for_others_total: "Requests that other nodes forwarded to a leader on this node.",
    requests_redirected_total:
      "Forwarded requests redirected because this node no longer leads the shard. Grows briefly when leaders change.",
    answers_waiting:
      "Replies to other nodes that are waiting for link capacity. High while many large values are read.",
    transactions_undecided:
      "Parts of cross-shard transactions that lock keys on local replicas. They usually end within milliseconds; a value above 0 for over ten seconds means that one of their shards has no leader.",
    watches_open: "Open watches of this node's clients.",
  },
  "Change stream": {
    changes_consumers:
      "Consumers of the change stream that read from this node, including exports and Redis replicas.",
    changes_backlog_bytes:
      "Memory of the recent changes that this node keeps for consumers, up to --change-backlog.",
    changes_spilled_bytes:
      "Changes beyond the backlog that this node keeps in temporary files, for backups, replicas and other consumers that are copying a shard.",
    changes_sent_bytes_total: "Bytes of changes and snapshots that this node sent to consumers.",
    changes_snapshots_total: "Snapshots of a shard that this node began for consumers.",
    changes_misses_total:
      "Reads from a position that was no longer in this node's backlog. If no other replica has it, the consumer gets a snapshot, a gap or an error.",
    changes_exports_stalled:
      "Exports from this node whose collector fails, or whose receiver has taken no data for 10 s.",
    changes_slowed_shards:
      "Shards led by this node whose writes wait for a consumer that asked to slow the writers.",
  },
  "Node and cluster": {
    ready: "1 while this node can serve every shard, as reported by /readyz, otherwise 0.",
    problems:
      "Problems of the whole cluster, as this node lists them in its status. The label node names the affected machine, if there is one.",
    events_total: "Events emitted by this node.",
    long_turns_total:
      "Event loop turns longer than --long-turn (50 ms), during which no request was served. The log names the work that ran in them.",
    groups_hosted: "Replicas on this node, including that of the system group.",
    groups_led: "Local replicas that lead their group.",
    groups_quiesced: "Local replicas that are quiescent because their shard receives no writes.",
    groups_failed:
      "Local replicas stopped by a broken invariant or unreadable data. Always 0 on a healthy node; the log gives the cause.",
    shards_quarantined: "Local replicas that cannot apply a log entry and serve nothing.",
    replica_digests_total: "Digests that local replicas have computed for comparisons with other replicas.",
    replica_digest_seconds_total: "Time spent on computing those digests.",
    replica_differences_total:
      "Times that a local replica differed from the majority, or from others without a majority.",
    shards_without_leader:
      "Shards without a leader, as seen by this node. Briefly above 0 after a node fails.",
    shards_without_quorum:
      "Shards without a majority that responds and has working disks. They accept no writes.",
    cluster_members: "Members in the cluster map, in any state.",
    cluster_machines: "Members that hold data, with the workers of a machine counted as one.",
    cluster_members_without_data: "Members of weight 0 in the cluster map.",
    cluster_map_version:
      "Version of this node's cluster map. A node that stays behind the others is partitioned.",
    members_joining: "Nodes that gossip has found and the cluster map does not list yet.",
    members_alive: "Members that respond.",
    members_suspect: "Members that missed a probe. They become alive or dead within seconds.",
    members_dead: "Members that were declared dead and are still in the cluster map.",
    members_draining: "Members that are leaving and handing over their replicas.",
    members_left: "Members that left gracefully and are still in the cluster map.",
    members_relayed: "Members that this node reaches only through a relay.",
    members_without_udp:
      "Live members that are unreachable over UDP, usually because of a firewall. Their failures are detected late.",
    members_without_tcp:
      "Live members that are unreachable over TCP, usually because of a firewall. This node cannot replicate with them.",
    membership_steps_total:
      "Changes of voters and learners proposed by local leaders. Grows while replicas move.",
    shard_moves_total: "Changes of a shard's voters anywhere in the cluster. Constant in a stable cluster.",
    leader_transfers_total: "Leaderships that this node transferred, for balance or because it is stopping.",
    rebalance_paused: "1 while rebalancing is paused, otherwise 0.",
    cluster_shards:
      "Shards of the cluster. Each step of a split doubles them, and each step of a merge halves them.",
    split_target_shards: "Shards at the end of the split in progress, or 0 if there is none.",
    split_paused: "1 while a split is paused, otherwise 0.",
    merge_target_shards: "Shards at the end of the merge in progress, or 0 if there is none.",
    merge_paused: "1 while a merge is paused, otherwise 0.",
  },
  "Data and capacity": {
    cache_hits_total: "Reads that found their key in a local replica. Writes do not count.",
    cache_misses_total: "Reads that did not find their key in a local replica.",
    cache_expirations_total: "Keys removed from local replicas because their TTL ended.",
    cache_evictions_total:
      "Keys evicted from local replicas to stay within --max-memory or --max-entries. A high rate means that the working set does not fit.",
    cache_idle_expirations_total: "Keys removed from local replicas because they were unused for --idle-ttl.",
    cache_commands_applied_total: "Writes applied to local replicas, as leader or follower.",
    cache_commands_changing_total: "Writes applied to local replicas that changed a key.",
    cache_commands_replayed_total:
      "Duplicate writes that were detected and not applied again. Grows when leaders change under load.",
    cache_replica_keys: "Keys in local replicas.",
    cache_replica_bytes: "Bytes of keys and values in local replicas, without overhead.",
    cache_heap_bytes: "Memory of local replicas on V8's heap, mostly large collections.",
    cache_off_heap_bytes: "Memory of local replicas outside V8's heap, including indexes and free space.",
    cache_accounted_bytes:
      "Bytes that count towards --max-memory: keys, values and overhead of local replicas.",
    capacity_used_ratio:
      "Used share, from 0 to 1, of the nearest limit: --max-memory, --max-entries or the process limit. Near 1, keys are evicted or writes are refused.",
    transit_bytes:
      "Bytes of large requests in transit, and of the replies, messages and changes that wait for their readers.",
    transit_waits_total: "Times that a connection waited for memory for a large request or reply.",
    transit_disconnects_total:
      "Slow clients, subscribers and watchers that were cut off because they held that memory.",
    long_reads_refused_total: "Reads of many members that were refused because too many waited before them.",
    long_reads_cancelled_total:
      "Reads of many members that were cancelled because nobody waited for them any more.",
    capacity_writes_refused_total:
      "Writes refused by local leaders because a replica's node is full. Any growth means that clients get errors.",
    capacity_removals_proposed_total: "Batches of evicted or idle keys whose removal local leaders proposed.",
    capacity_writes_delayed_total:
      "Attempts of writes that local leaders delayed until eviction or an automatic split frees memory.",
    capacity_asks_total: "Requests to leaders on other nodes to evict keys or delay writes for this node.",
    capacity_calls_failed_total:
      "Eviction requests and key usage reports that got no response. They are retried.",
    use_hints_sent_total: "Locally read keys reported to their leader, which chooses what to evict.",
    use_hints_received_total: "Keys that other nodes reported as read.",
    use_hints_dropped_total:
      "Locally read keys not reported because the queue was full. They may be evicted slightly early.",
  },
  "Redis port": {
    resp_connections: "Open Redis connections.",
    resp_connections_accepted_total:
      "Redis connections accepted. A high rate means that clients do not reuse connections.",
    resp_connections_rejected_total:
      "Redis connections refused at the connection limit: 10,000, or fewer with a low ulimit -n.",
    resp_protocol_errors_total: "Redis connections closed because of a protocol error.",
    resp_slow_readers_total: "Redis connections closed because too many replies were unread.",
    resp_unknown_commands_total: "Redis requests with an unknown command.",
    resp_authentications_failed_total:
      "Wrong passwords and unknown users on the Redis port. Steady growth means an outdated password or password guessing.",
    resp_requests_denied_total:
      "Redis requests denied because the user lacks permission for a command, key or channel. ACL LOG lists them.",
    resp_read_bytes_total: "Bytes received from Redis clients.",
    resp_written_bytes_total: "Bytes sent to Redis clients.",
    resp_socket_writes_total:
      "Socket writes to Redis clients. Commands per write show how well clients pipeline.",
    resp_commands_total: "Redis commands answered, including errors, by command.",
    resp_command_duration_seconds:
      "Seconds from a Redis command to its reply, by command family and outcome: ok, refused (caused by the request) or failed (caused by the cluster).",
  },
  "HTTP port": {
    http_request_duration_seconds:
      "Seconds from an HTTP request to its response, by route pattern, method and status.",
    http_authentications_failed_total:
      "Wrong passwords and unknown users on the HTTP port. Steady growth means an outdated password or password guessing.",
    client_authentications_failed_total:
      "Wrong passwords and unknown users in logins of CremaClient. Steady growth means an outdated password or password guessing.",
    client_requests_denied_total: "Requests of CremaClient programs that the ACL rules of their user forbid.",
  },
  "Publish and subscribe": {
    messages_published_total: "Messages that clients published through this node.",
    messages_sent_total: "Messages sent to other nodes, once per node with subscribers.",
    messages_received_total: "Messages received from other nodes for local subscribers.",
    messages_lost_total:
      "Messages dropped because 64 MiB were already queued for another node. Any growth means that the node or the network is too slow.",
    message_channels: "Channels with local subscribers.",
    message_patterns: "Channel patterns with local subscribers.",
  },
  "Eventual keyspaces": {
    eventual_keys: "Keys of eventual keyspaces on this node.",
    eventual_tombstones:
      "Deleted keys of eventual keyspaces, kept until every member has seen the deletion and for at least a day.",
    eventual_accounted_bytes:
      "Bytes of eventual keyspaces, including overhead. Writes are refused at 256 MiB.",
    eventual_writes_total: "Writes to eventual keyspaces through this node.",
    eventual_records_received_total: "Writes to eventual keyspaces received from other nodes.",
    eventual_records_taken_total:
      "Received writes to eventual keyspaces that were newer than the local value.",
    eventual_records_repaired_total:
      "Values of eventual keyspaces that were missed and later fetched by a repair. Steady growth means that links break or are full.",
    eventual_repairs_total: "Comparisons of eventual keyspaces with other nodes.",
    eventual_repairs_failed_total:
      "Comparisons of eventual keyspaces that got no response. They are retried every 5 s.",
  },
  Raft: {
    raft_turns_total:
      "Turns in which local replicas wrote, sent and applied as one batch. Compare with raft_entries_appended_total.",
    raft_log_writes_total: "Writes to the log store, each for all replicas of a turn.",
    raft_entries_appended_total: "Entries appended to local Raft logs, as leader or follower.",
    raft_messages_sent_total: "Raft messages sent to other nodes. Quiescent shards send none.",
    raft_messages_received_total: "Raft messages received from other nodes.",
    raft_messages_dropped_total:
      "Raft messages dropped because a link was missing or full. Raft resends them; growth while the peer is alive means a slow network.",
    raft_log_bytes:
      "Bytes of Raft log in memory for all local replicas. High while a replica lags or a snapshot is sent.",
  },
  "Snapshots and backups": {
    snapshots_started_total: "Attempts to send a snapshot to another node, including postponed ones.",
    snapshots_postponed_total:
      "Attempts postponed because the sender or receiver was at its limit of concurrent snapshots. Fast growth is normal while a node joins.",
    snapshots_sent_total: "Snapshots sent completely, to new replicas or to those that lagged too far.",
    snapshots_received_total: "Snapshots received completely.",
    snapshots_failed_total:
      "Snapshots that failed in transit and are sent again. Steady growth means that a replica cannot catch up: check the network and the receiver.",
    catch_ups_abandoned_total:
      "Replicas that were too slow to catch up with the writes, and needed another snapshot.",
    catch_up_delayed_writes_total:
      "Attempts of writes that were deferred so that a copy of their shard could catch up.",
    snapshots_resumed_total: "Snapshot and backup transfers resumed on a new connection.",
    snapshot_bytes_sent_total:
      "Bytes of snapshots and backups sent to other nodes. --snapshot-bandwidth limits the rate.",
    snapshot_bytes_received_total: "Bytes of snapshots and backups received from other nodes.",
    snapshots_sending: "Snapshots and backups being sent, at most 4.",
    snapshots_receiving: "Snapshots and backups being received, at most 4.",
    snapshots_suspended: "Snapshot and backup transfers that are waiting to reconnect.",
    cache_snapshots_open:
      "Local replicas being read for a snapshot, checkpoint or backup. Values overwritten meanwhile stay in memory.",
    backups_sent_total: "Backups delivered to crema backup through this node.",
    backups_failed_total:
      "Attempts of crema backup through this node that failed. The command retries for 15 s.",
    backup_failing: "1 while automatic backups fail or are 15 s overdue. crema status has the reason.",
    backup_age_seconds:
      "Age of the newest restorable automatic backup: the writes that losing the whole fleet would cost. Nodes that do not write it report up to 5 s more. 0 without --backup-to.",
    automatic_backup_failures_total:
      "Failed attempts of this node to write, check, prune or restore automatic backups. The log has the reasons.",
  },
  Disk: {
    checkpoints_total: "Checkpoints written, which allow the log to be truncated. Requires a data directory.",
    checkpoints_failed_total:
      "Checkpoints that could not be written. The log grows until one succeeds: check the disk.",
    checkpoint_bytes_total: "Bytes of checkpoints written.",
    store_writes_total: "Writes to the log on disk. Like all store metrics, it requires a data directory.",
    store_records_total:
      "Records written to the log on disk. Records per write show how well they are batched.",
    store_written_bytes_total: "Bytes of records written to the log on disk.",
    store_syncs_total: "Syncs of the log to disk.",
    store_sync_seconds_total:
      "Seconds spent in syncs. Divide by store_syncs_total for the mean duration, which every write waits for with --fsync always.",
    store_checkpoints_begun_total: "Files begun for checkpoints and for snapshots from other nodes.",
    store_records_dropped_total: "Records removed from the log on disk because checkpoints replace them.",
    store_groups_restated_total:
      "Replicas rewritten at the end of the log so that its older half could be removed.",
    disk_full: "1 while free disk space is below --min-free-disk and the node refuses writes, otherwise 0.",
    disk_stalled:
      "1 while the disk has confirmed no write for a second or more and other nodes lead the shards, otherwise 0.",
  },
  "Slow members": {
    delay_event_loop_seconds: "Mean wait for the event loop, in the third worst of the last 20 seconds.",
    delay_disk_seconds: "Mean time of a log write, in the third worst of the last 20 seconds.",
    delay_link_seconds:
      "Mean round trip to the nearest majority of co-replicas, in the third worst of the last 20 seconds.",
    slow_event_loop: "1 while this node's event loop is slower than that of its peers, otherwise 0.",
    slow_disk: "1 while this node's disk is slower than that of its peers, otherwise 0.",
    slow_link: "1 while this node's network link is slower than that of its peers, otherwise 0.",
    members_slow: "Members that lead no shards because they are slow or recovering.",
  },
  Gossip: {
    gossip_datagrams_sent_total: "UDP gossip packets sent.",
    gossip_datagrams_received_total:
      "UDP gossip packets received. No growth while other members are alive means that UDP is blocked.",
    gossip_datagrams_malformed_total: "UDP packets on the cluster port that are not valid gossip.",
    gossip_exchanges_total: "Full exchanges of the member list over TCP that this node started.",
    clock_skew_seconds:
      "How far the wall clock is ahead of the median of the members' clocks; negative if it is behind.",
    gossip_local_health:
      "Lifeguard's local health score, from 0 (healthy) to 7. A lasting value above 0 means that the node lacks processor time or network capacity.",
    swim_packets_sent_total: "Gossip packets that the SWIM protocol produced.",
    swim_packets_received_total: "Gossip packets accepted as valid and belonging to this cluster.",
    swim_foreign_ignored_total:
      "Gossip packets of another cluster that were ignored. Growth means that its nodes have an address of this cluster.",
    swim_claims_refused_total: "Impossible claims about members that were ignored.",
    swim_address_conflicts_total:
      "Claims by a node to the address of another live node. Growth means that two nodes have the same --advertise.",
    swim_probes_failed_total:
      "Probes that got no direct or indirect response. The member becomes suspected, and dead unless it refutes.",
    swim_refutations_total:
      "Suspicions about this node that it refuted. Growth means that it is slow or its network loses packets.",
    swim_relays_refused_total:
      "Requests for an indirect probe that were refused because too many were pending.",
    swim_rumours_refused_total: "Broadcasts refused because too many different ones were already known.",
    swim_exchanges_failed_total: "Exchanges of the member list that got no response.",
    swim_pauses_total:
      "Pauses of this process that it detected, caused by a processor quota, swapping or a suspended machine.",
  },
  Workers: {
    workers:
      "Workers that this machine is to run. With --workers, all other metrics except crema_problems have the label worker.",
    workers_serving: "Workers that accept connections. Fewer than crema_workers while one restarts.",
  },
  "Read replicas": {
    read_replica_lag_seconds:
      "A read replica has every write that was acknowledged this long ago. Up to 0.25 when it is idle; infinite before its first copy.",
    read_replica_following: "1 while a read replica keeps up with its source, otherwise 0.",
    read_replica_records_total: "Records of changes and snapshots that a read replica has received.",
    read_replica_snapshots_total:
      "Shards that a read replica has copied whole. Growth after the first copy means that --change-backlog is too small.",
  },
  "Links between nodes": {
    link_frames_sent_total: "Frames sent to other nodes over TCP.",
    link_frames_received_total: "Frames received from other nodes over TCP.",
    link_bytes_sent_total: "Bytes sent to other nodes over TCP, including snapshots and backups.",
    link_bytes_received_total: "Bytes received from other nodes over TCP, including snapshots and backups.",
    link_writes_total: "Socket writes to other nodes. Frames per write show how well they are batched.",
    link_frames_dropped_total:
      "Raft and watch frames dropped because the queue for a peer was full. A steady rate means a slow peer or network.",
    link_frames_refused_total:
      "Requests and replies not sent because the queue for a peer was full. Their senders retry.",
    link_malformed_total:
      "Connections closed because of a protocol error, such as a port scan or a Redis client on the cluster port.",
    link_handshakes_overflowed_total: "Incoming connections closed because too many handshakes were pending.",
    link_handshakes_timed_out_total: "Connections whose handshake timed out.",
    link_handshakes_refused_total:
      "Handshakes refused by either side because of another cluster, no common protocol or a duplicate id. One or two are normal while a node joins.",
    link_dials_total: "Attempts to connect to another node.",
    link_dials_failed_total: "Failed attempts to connect to another node. Grows while a member is down.",
    link_links_lost_total:
      "Links that broke without a graceful close, because a process ended or the network failed.",
    link_links_silent_total:
      "Links closed because the peer went silent, as with a frozen machine or a network partition.",
  },
});

/** The help texts of all groups, by metric name. */
export const METRIC_TEXTS: Readonly<Record<string, string>> = Object.freeze(
  Object.fromEntries(Object.values(METRIC_GROUPS).flatMap((texts) => Object.entries(texts))),
);
