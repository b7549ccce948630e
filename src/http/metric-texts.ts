/**
 * What `/metrics` says about each figure: its unit, when it moves, and what a high value means. Names are those of the page
 * without their prefix. The figures of the process and of Node.js explain themselves.
 */

/** Of a log store of somebody else's: nothing is known about its figures. */
export function metricText(name: string): string {
  return METRIC_TEXTS[name] ?? `${name.replaceAll("_", " ")}, counted by this node's log store`;
}

export const METRIC_TEXTS: Readonly<Record<string, string>> = Object.freeze({
  writes_total: "Writes that clients asked of this node, whichever node leads their shard.",
  reads_total: "Reads that clients asked of this node, whichever node leads their shard.",
  local_reads_total: "Reads answered from a replica on this node, without asking the leader.",
  request_failures_total:
    "Reads and writes of this node's clients that ended in an error, refused ones included. The error codes are in docs/reference/errors.md.",
  request_retries_total:
    "Attempts repeated inside the node, unseen by clients: it grows while a shard has no leader. Steady growth means that leaders change or cannot keep up.",
  requests_busy_total:
    "Requests refused with CREMA_BUSY because too many waited already. Any steady rate means overload: add nodes or slow down the clients.",
  sessions_opened_total:
    "Sessions opened with shards, which recognise repeated writes: one for each shard that this node writes to, and another after a long silence.",
  requests_forwarded_total: "Requests sent to another node, because that one leads the shard.",
  requests_served_for_others_total: "Requests that other nodes sent here, because this node leads the shard.",
  requests_redirected_total:
    "Requests of other nodes sent on, because this node does not lead the shard any more. Grows for a moment when leaders change.",
  messages_published_total: "Messages that clients published through this node.",
  messages_sent_total: "Messages sent to other nodes, once to each whose clients listen.",
  messages_received_total: "Messages that came from other nodes for clients of this one.",
  messages_lost_total:
    "Messages not sent to another node because 64 MiB of them waited for it. Any growth means that its machine or the network is too slow for them.",

  raft_turns_total:
    "Rounds in which replicas wrote, sent and applied together. Compare with raft_entries_appended_total.",
  raft_log_writes_total: "Writes of Raft logs to the store, each for all replicas of a round.",
  raft_entries_appended_total: "Entries appended to the Raft logs here, as a leader or a follower.",
  raft_messages_sent_total: "Raft messages to other nodes. Shards without writes send none.",
  raft_messages_received_total: "Raft messages from other nodes.",
  raft_messages_dropped_total:
    "Raft messages that could not be sent, because there was no link or it was full. Raft repeats them; growth beside a living peer means a slow network.",
  raft_log_bytes:
    "Bytes of Raft log in memory, over all replicas here. High while a member lags or a snapshot is sent.",

  checkpoints_total: "Checkpoints written, which let the log behind them go. Only with a data directory.",
  checkpoints_failed_total:
    "Checkpoints that could not be written. The log grows until one succeeds: check the disk.",
  checkpoint_bytes_total: "Bytes of all checkpoints written.",

  snapshots_started_total: "Attempts to send a replica to another node, postponed ones included.",
  snapshots_postponed_total:
    "Attempts put off because one of the two nodes was sending or receiving as many as it may. Grows fast while a node joins, which is normal.",
  snapshots_sent_total:
    "Replicas sent to other nodes completely: to joining ones, and to those that lagged too far behind.",
  snapshots_received_total: "Replicas received from other nodes completely.",
  snapshots_failed_total:
    "Replicas that broke off on their way to another node and are sent again. Steady growth means that a node cannot be filled: check the network and the receiver.",
  snapshots_resumed_total:
    "Transfers of replicas and backups that continued over a new connection after a broken one.",
  snapshot_bytes_sent_total:
    "Bytes of replicas and backups sent to other nodes. --snapshot-bandwidth limits the rate.",
  snapshot_bytes_received_total: "Bytes of replicas and backups received from other nodes.",
  snapshots_sending: "Replicas and backups on their way from this node now, 4 at most.",
  snapshots_receiving: "Replicas and backups on their way to this node now, 4 at most.",
  snapshots_suspended: "Transfers of replicas and backups that wait for a new connection after a broken one.",
  cache_snapshots_open:
    "Replicas here that are being read for a snapshot, checkpoint or backup. What is overwritten meanwhile stays in memory.",
  transactions_undecided:
    "Parts of transactions over several shards that hold keys on replicas here. Usually gone within milliseconds; if it stays above 0 for longer than ten seconds, a shard of theirs has no leader.",

  backups_sent_total: "Shards delivered to crema backup through this node.",
  backups_failed_total:
    "Shards that could not be delivered to crema backup through this node. The command tries again for 15 s.",

  membership_steps_total:
    "Changes of voters and learners proposed by leaders here. Grows while replicas move.",
  shard_moves_total: "Shards that got other voters, anywhere in the cluster. At rest it stands still.",
  leader_transfers_total:
    "Leaderships that this node handed to another one, for balance or because it stops.",
  rebalance_paused: "1 while crema rebalance pause holds, otherwise 0.",

  gossip_datagrams_sent_total: "UDP packets of gossip sent.",
  gossip_datagrams_received_total:
    "UDP packets of gossip received. Standing still beside living members means blocked UDP.",
  gossip_datagrams_malformed_total:
    "UDP packets on the cluster port that are not gossip: other programs, or damage.",
  gossip_exchanges_total: "Complete exchanges of the member list with another node over TCP, begun here.",
  gossip_local_health:
    "How slow this node believes itself to be: 0 is healthy, 7 the worst. Above 0 for long means that it lacks processor time or network.",
  swim_packets_sent_total: "Packets of gossip that this member had to send.",
  swim_packets_received_total: "Packets of gossip that were accepted: of this cluster, and undamaged.",
  swim_foreign_ignored_total:
    "Gossip of another cluster, ignored. Growth means that its nodes have an address of this one.",
  swim_claims_refused_total: "Claims about members that could not be true and were ignored.",
  swim_address_conflicts_total:
    "Claims of a node to the address of another living one. Growth means two nodes with one --advertise.",
  swim_probes_failed_total:
    "Members that did not answer a probe in any way. They are suspected, and declared dead if that goes on.",
  swim_refutations_total:
    "Times that others suspected this node and it answered that it lives. Growth means that it is slow or its network loses packets.",
  swim_relays_refused_total:
    "Requests to probe a member for another one that were refused, because too many came at once.",
  swim_rumours_refused_total: "Broadcasts refused because too many different ones were known already.",
  swim_exchanges_failed_total: "Exchanges of the member list that the other node did not answer.",
  swim_pauses_total:
    "Times that this process noticed that it had not been running: a processor quota, swap, or a paused machine.",

  link_frames_sent_total: "Frames sent to other nodes over TCP.",
  link_frames_received_total: "Frames received from other nodes over TCP.",
  link_bytes_sent_total: "Bytes sent to other nodes over TCP, replicas and backups included.",
  link_bytes_received_total: "Bytes received from other nodes over TCP, replicas and backups included.",
  link_writes_total: "Writes to sockets of other nodes. Frames per write show how well work is batched.",
  link_frames_dropped_total:
    "Raft and watch frames not sent because too much waited for the peer. Any steady rate means a slow peer or network.",
  link_frames_refused_total:
    "Requests and answers not sent because too much waited for the peer. Their senders try again.",
  link_malformed_total:
    "Connections closed because of bytes that are not Crema's protocol: a scanner, or a client on the cluster port.",
  link_handshakes_overflowed_total:
    "Incoming connections closed because too many had not introduced themselves yet.",
  link_handshakes_timed_out_total: "Connections whose other side did not introduce itself in time.",
  link_handshakes_refused_total:
    "Connections refused by this node or to it: another cluster, no common protocol, or one id twice. One or two while a node joins are normal.",
  link_dials_total: "Attempts to connect to another node.",
  link_dials_failed_total: "Attempts to connect to another node that failed. Grows while a member is down.",
  link_links_lost_total:
    "Links to other nodes that broke without a goodbye: the process ended, or the network cut them.",
  link_links_silent_total:
    "Links closed because nothing came from the other side any more: a frozen machine, or a lost network.",

  store_writes_total: "Writes to the log on disk. Only with a data directory, as all figures of the store.",
  store_records_total: "Records in these writes. Records per write show how well they are batched.",
  store_written_bytes_total: "Bytes of these records.",
  store_syncs_total: "Times that the disk was told to keep what was written.",
  store_sync_seconds_total:
    "Seconds that these syncs took. Divided by store_syncs_total it is the mean time of a sync, which every write waits for with --fsync always.",
  store_checkpoints_begun_total: "Files begun for checkpoints and for replicas from other nodes.",
  store_records_dropped_total: "Records removed from the log on disk because newer checkpoints replace them.",
  store_groups_restated_total:
    "Replicas written to the end of the log again, so that its older half could go.",
  disk_full: "1 while the disk has less space than --min-free-disk and the node writes nothing, otherwise 0.",
  disk_stalled:
    "1 while the disk confirms no writes for a second or more and others lead the shards, otherwise 0.",

  cache_hits_total:
    "Keys that were read and found in replicas here. Falls when a replica leaves, as all figures of the cache.",
  cache_misses_total: "Keys that were read and not found in replicas here.",
  cache_expirations_total: "Keys removed because their time to live was over, in all replicas here.",
  cache_evictions_total:
    "Keys removed to stay within --max-memory or --max-entries, in all replicas here. A high rate means that the data in use does not fit.",
  cache_idle_expirations_total: "Keys removed because nobody used them for --idle-ttl, in all replicas here.",
  cache_commands_applied_total: "Writes applied to replicas here, as a leader or a follower.",
  cache_commands_changing_total: "Writes applied to replicas here that changed a key.",
  cache_commands_replayed_total:
    "Repeated writes recognised and not applied twice. Grows when leaders change under load.",
  cache_replica_keys: "Keys in all replicas here.",
  cache_replica_bytes: "Bytes of keys and values in all replicas here, without overhead.",
  cache_accounted_bytes:
    "Bytes that count against --max-memory: keys, values and overhead of all replicas here.",
  capacity_used_ratio:
    "Share of the nearest limit in use, from 0 to 1: --max-memory, --max-entries or what the process can take. Near 1 keys are evicted or writes refused.",
  capacity_writes_refused_total:
    "Writes refused by leaders here because a node of their shard is full. Any growth means that clients get errors.",
  capacity_removals_proposed_total:
    "Batches of keys that leaders here removed to make room or because they were idle.",
  capacity_asks_total: "Requests to leaders on other nodes to make room for this one.",
  capacity_calls_failed_total:
    "Requests to other nodes about room or keys in use that got no answer. They are repeated.",
  use_hints_sent_total: "Keys read here and reported to their leader, which chooses what to evict.",
  use_hints_received_total: "Keys that other nodes reported as read.",
  use_hints_dropped_total:
    "Keys read here and not reported, because too many waited. They are evicted a little too early.",

  groups_hosted: "Replicas on this node, the one of the cluster map included.",
  groups_led: "Replicas here that lead their shard, and so carry its reads and writes.",
  groups_quiesced: "Replicas here that rest, because nobody writes to their shard.",
  shards_quarantined: "Replicas on this node that cannot apply a log entry and serve nothing.",
  groups_failed:
    "Replicas here that stopped after a broken invariant or unreadable data. Always 0 on a healthy node; the log says why.",
  shards_without_leader:
    "Shards of the cluster without a leader, as this node sees it. Above 0 for a moment after a death.",
  shards_without_quorum:
    "Shards of the cluster whose majority does not answer: they take no writes until machines return.",
  cluster_members: "Members in the cluster map, in whatever state.",
  cluster_map_version:
    "Version of the cluster map known here. A node that stays behind the others is cut off.",
  members_joining: "Nodes that gossip knows and the cluster map does not list yet.",
  members_alive: "Members that answer.",
  members_suspect: "Members that did not answer a probe. They are alive again or dead within seconds.",
  members_dead: "Members that were declared dead and are still in the cluster map.",
  members_draining: "Members that are leaving and hand over what they hold.",
  members_left: "Members that said goodbye and are still in the cluster map.",
  members_without_udp: "Living members that do not answer over UDP: a firewall. Failures are noticed late.",
  members_without_tcp:
    "Living members that cannot be connected to over TCP: a firewall. They cannot work with this node.",
  ready: "1 while this node can serve every shard, as /readyz says, otherwise 0.",

  resp_connections: "Redis clients connected now.",
  resp_connections_accepted_total:
    "Redis clients accepted. A high rate means clients that do not keep their connections.",
  resp_connections_rejected_total:
    "Redis clients refused because as many were connected as the node takes: 10,000, or fewer with a low ulimit -n.",
  resp_protocol_errors_total:
    "Redis clients disconnected because they did not speak the protocol: another program, or a defect in a client.",
  resp_slow_readers_total:
    "Redis clients disconnected because too many answers waited that they did not read.",
  resp_unknown_commands_total: "Requests with a command that does not exist here.",
  resp_authentications_failed_total:
    "Wrong passwords and unknown users at the Redis port. Steady growth means a client with an old password, or somebody who guesses.",
  resp_requests_denied_total:
    "Redis requests refused because their user has no right to the command or to a key. ACL LOG names them.",
  resp_read_bytes_total: "Bytes received from Redis clients.",
  resp_written_bytes_total: "Bytes sent to Redis clients.",
  resp_socket_writes_total:
    "Writes to sockets of Redis clients. Commands per write show how well they pipeline.",
  resp_commands_total: "Redis commands answered, errors included, by command.",
  resp_command_duration_seconds:
    "Seconds from a Redis command to its answer, by family and outcome: ok, refused for what it asked, or failed for no fault of its own.",
  http_request_duration_seconds: "Seconds from an HTTP request to its answer, by route, method and status.",
  http_authentications_failed_total:
    "Wrong passwords and unknown users at the HTTP port. Steady growth means a client with an old password, or somebody who guesses.",

  requests_outstanding: "Requests of this node's clients that wait for an answer now.",
  answers_waiting:
    "Answers to other nodes that wait until the link has room. High while many large values are read.",

  eventual_keys: "Keys in eventual keyspaces, as this node knows them.",
  eventual_tombstones:
    "Deleted keys of eventual keyspaces that are remembered until every member has heard of it, for a day at least.",
  eventual_accounted_bytes:
    "Memory of eventual keyspaces, with their overhead. At 256 MiB writes are refused.",
  eventual_writes_total: "Writes to eventual keyspaces through this node.",
  eventual_records_received_total: "Writes to eventual keyspaces that other nodes have told of.",
  eventual_records_taken_total: "Of these, those that were newer than what was here.",
  eventual_records_repaired_total:
    "Values of eventual keyspaces that were missed, and fetched later. Steady growth means that links break or are full.",
  eventual_repairs_total: "Comparisons of eventual keyspaces with other nodes.",
  eventual_repairs_failed_total:
    "Comparisons of eventual keyspaces that got no answer. They are repeated every 5 s.",

  message_channels: "Channels that clients of this node listen to.",
  message_patterns: "Patterns of channels that clients of this node listen to.",
  watches_open: "Watches of this node's clients.",
  events_total: "Events of this node, as crema events shows them.",
  long_turns_total:
    "Turns of the event loop longer than --long-turn (50 ms), in which nobody was answered. The log names what ran in them.",
});
