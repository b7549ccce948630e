/**
 * The fields of Redis' INFO about mechanisms that Crema lacks, such as forks and defragmentation, or does not measure. Each has the value of a
 * Redis that has never used the mechanism. Libraries and exporters index the reply without checking that a field exists.
 */

/** A name alone stands for the value 0. */
const FIELDS: Readonly<Record<string, string>> = Object.freeze({
  server: `redis_git_sha1:00000000 redis_git_dirty redis_build_id:0000000000000000 monotonic_clock:uv_hrtime multiplexing_api:libuv
    atomicvar_api:none gcc_version:0.0.0 process_supervised:no hz:10 configured_hz:10 lru_clock config_file: io_threads_active`,
  clients:
    "cluster_connections client_recent_max_input_buffer client_recent_max_output_buffer clients_in_timeout_table active_clients",
  memory: `used_memory_peak_time used_memory_startup allocator_allocated allocator_active allocator_resident allocator_muzzy used_memory_lua
    used_memory_vm_eval used_memory_lua_human:0B used_memory_scripts_eval number_of_functions number_of_libraries used_memory_vm_functions
    used_memory_vm_total used_memory_vm_total_human:0B used_memory_functions used_memory_scripts used_memory_scripts_human:0B
    allocator_frag_ratio:1.00 allocator_frag_bytes allocator_rss_ratio:1.00 allocator_rss_bytes rss_overhead_ratio:1.00 rss_overhead_bytes
    mem_not_counted_for_evict mem_replication_backlog mem_total_replication_buffers mem_replica_full_sync_buffer mem_clients_slaves
    mem_clients_normal mem_clients_normal_shared mem_clients_normal_unshared mem_cluster_slot_migration_output_buffer
    mem_cluster_slot_migration_input_buffer mem_cluster_slot_migration_input_buffer_peak mem_cluster_links mem_aof_buffer mem_allocator:v8
    mem_overhead_db_hashtable_rehashing active_defrag_running lazyfree_pending_objects lazyfreed_objects`,
  persistence: `async_loading current_cow_peak current_cow_size current_cow_size_age current_fork_perc:0.00 current_save_keys_processed
    current_save_keys_total rdb_last_bgsave_time_sec:-1 rdb_current_bgsave_time_sec:-1 rdb_saves rdb_saves_consecutive_failures
    rdb_last_cow_size rdb_last_load_keys_expired rdb_last_load_keys_loaded aof_rewrite_in_progress aof_rewrite_scheduled
    aof_last_rewrite_time_sec:-1 aof_current_rewrite_time_sec:-1 aof_last_bgrewrite_status:ok aof_rewrites aof_rewrites_consecutive_failures
    aof_last_write_status:ok aof_last_cow_size module_fork_in_progress module_fork_last_cow_size`,
  stats: `total_net_repl_input_bytes total_net_repl_output_bytes instantaneous_input_kbps:0.00 instantaneous_output_kbps:0.00
    instantaneous_input_repl_kbps:0.00 instantaneous_output_repl_kbps:0.00 sync_full sync_partial_ok sync_partial_err expired_subkeys
    expired_subkeys_active expired_keys_active expired_stale_perc:0.00 expired_time_cap_reached_count expire_cycle_cpu_milliseconds
    evicted_clients evicted_scripts total_eviction_exceeded_time current_eviction_exceeded_time latest_fork_usec total_forks
    slave_expires_tracked_keys active_defrag_hits active_defrag_misses active_defrag_key_hits active_defrag_key_misses
    total_active_defrag_time current_active_defrag_time unexpected_error_replies dump_payload_sanitizations io_threaded_reads_processed
    io_threaded_writes_processed io_threaded_total_prefetch_batches io_threaded_total_prefetch_entries
    client_query_buffer_limit_disconnections reply_buffer_shrinks reply_buffer_expands eventloop_cycles eventloop_duration_sum
    eventloop_duration_cmd_sum instantaneous_eventloop_cycles_per_sec instantaneous_eventloop_duration_usec
    eventloop_cycles_with_clients_processing slowlog_commands_count slowlog_commands_time_ms_max:0.00 slowlog_commands_time_ms_sum:0.00
    acl_access_denied_tls_cert`,
  replication: `master_failover_state:no-failover master_replid2:${"0".repeat(40)} second_repl_offset:-1 repl_backlog_active
    repl_backlog_first_byte_offset repl_backlog_histlen`,
  cpu: "used_cpu_sys_children:0.000000 used_cpu_user_children:0.000000",
});

/** Returns the constant fields of `section`, each as `name:value`. */
export function constantFields(section: string): readonly string[] {
  return (FIELDS[section]?.split(/\s+/) ?? []).map((field) => (field.includes(":") ? field : `${field}:0`));
}
