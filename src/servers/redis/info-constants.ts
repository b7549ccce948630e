/**
 * The fields of Redis' INFO about mechanisms that Crema lacks, such as forks, I/O threads and slot migration. Each has the value of a Redis
 * that has never used the mechanism. A field about something that Crema has does not belong here: it is measured or absent.
 */

/** A name alone stands for the value 0. */
const FIELDS: Readonly<Record<string, string>> = Object.freeze({
  server: `redis_git_sha1:00000000 redis_git_dirty redis_build_id:0000000000000000 monotonic_clock:uv_hrtime multiplexing_api:libuv
    atomicvar_api:none gcc_version:0.0.0 io_threads_active`,
  memory: `mem_cluster_slot_migration_output_buffer mem_cluster_slot_migration_input_buffer mem_cluster_slot_migration_input_buffer_peak
    mem_allocator:v8 active_defrag_running lazyfree_pending_objects lazyfreed_objects`,
  persistence: `async_loading current_cow_peak current_cow_size current_cow_size_age current_fork_perc:0.00 rdb_last_cow_size
    aof_rewrite_scheduled aof_last_cow_size module_fork_in_progress module_fork_last_cow_size`,
  stats: `latest_fork_usec total_forks slave_expires_tracked_keys active_defrag_hits active_defrag_misses active_defrag_key_hits
    active_defrag_key_misses total_active_defrag_time current_active_defrag_time io_threaded_reads_processed io_threaded_writes_processed
    io_threaded_total_prefetch_batches io_threaded_total_prefetch_entries acl_access_denied_tls_cert`,
  replication: `master_failover_state:no-failover master_replid2:${"0".repeat(40)} second_repl_offset:-1`,
  cpu: "used_cpu_sys_children:0.000000 used_cpu_user_children:0.000000",
});

/** Returns the constant fields of `section`, each as `name:value`. */
export function constantFields(section: string): readonly string[] {
  return (FIELDS[section]?.split(/\s+/) ?? []).map((field) => (field.includes(":") ? field : `${field}:0`));
}
