// @tier full-timing
/** Libraries index the replies of INFO and CLIENT INFO without a check, so a field of Redis has the same kind of value, or is known to be absent. */
import { expect, test } from "vitest";
import { controlledServers } from "./controlled-servers.ts";

const { isMissing, redis, node } = controlledServers();

/** These lines describe the items of a list, and are not fields. */
const ITEM = /^(?:listener\d|io_thread_\d|module$|cmdstat_|errorstat_|latency_percentiles_|db\d)/;
/** Crema has what these fields of INFO describe, but does not measure it. A constant would be false. */
const ABSENT = new Set(
  `process_supervised hz configured_hz lru_clock config_file cluster_connections client_recent_max_input_buffer
  client_recent_max_output_buffer clients_in_timeout_table active_clients used_memory_peak_time used_memory_startup allocator_active
  allocator_resident allocator_muzzy used_memory_lua used_memory_vm_eval used_memory_lua_human used_memory_scripts_eval
  number_of_functions number_of_libraries used_memory_vm_functions used_memory_vm_total used_memory_vm_total_human
  used_memory_functions used_memory_scripts used_memory_scripts_human allocator_frag_ratio allocator_frag_bytes allocator_rss_ratio
  allocator_rss_bytes rss_overhead_ratio rss_overhead_bytes mem_not_counted_for_evict mem_replication_backlog
  mem_total_replication_buffers mem_replica_full_sync_buffer mem_clients_slaves mem_clients_normal mem_clients_normal_shared
  mem_clients_normal_unshared mem_cluster_links mem_aof_buffer mem_overhead_db_hashtable_rehashing current_save_keys_processed
  current_save_keys_total rdb_last_bgsave_time_sec rdb_current_bgsave_time_sec rdb_saves rdb_saves_consecutive_failures
  rdb_last_load_keys_expired rdb_last_load_keys_loaded aof_last_rewrite_time_sec aof_current_rewrite_time_sec
  aof_last_bgrewrite_status aof_rewrites aof_rewrites_consecutive_failures total_net_repl_input_bytes total_net_repl_output_bytes
  instantaneous_input_repl_kbps instantaneous_output_repl_kbps sync_full sync_partial_ok sync_partial_err expired_subkeys
  expired_subkeys_active expired_keys_active expired_stale_perc expired_time_cap_reached_count expire_cycle_cpu_milliseconds
  evicted_clients evicted_scripts total_eviction_exceeded_time current_eviction_exceeded_time unexpected_error_replies
  dump_payload_sanitizations client_query_buffer_limit_disconnections reply_buffer_shrinks reply_buffer_expands eventloop_cycles
  eventloop_duration_sum eventloop_duration_cmd_sum instantaneous_eventloop_cycles_per_sec instantaneous_eventloop_duration_usec
  eventloop_cycles_with_clients_processing slowlog_commands_count slowlog_commands_time_ms_max slowlog_commands_time_ms_sum
  repl_backlog_active repl_backlog_first_byte_offset repl_backlog_histlen`.split(/\s+/),
);
const HEXADECIMAL = /sha1|_id$|replid/;

function kindOf(name: string, value: string): string {
  if (HEXADECIMAL.test(name)) return "text";
  return /^-?\d+$/.test(value) ? "integer" : /^-?\d+\.\d+$/.test(value) ? "fraction" : "text";
}

test.skipIf(isMissing)(
  "INFO has the fields of Redis in their sections, except those that are not measured",
  async () => {
    const [expected, actual] = await Promise.all(
      [redis, node].map(async (server) => {
        const sections = (await server.ask("INFO", "everything"))
          .split("# ")
          .map((text) => text.split("\r\n"));
        return sections.flatMap(([title, ...lines]) =>
          lines
            .map((line) => line.split(/:(.*)/))
            .filter(([name]) => name !== "" && !ITEM.test(name))
            .map(([name, value]) => `${title} ${name} ${kindOf(name, value)}`),
        );
      }),
    );
    expect(expected.length).toBeGreaterThan(200);
    const missing = expected.filter((field) => !actual.includes(field));
    expect(missing).toEqual(expected.filter((field) => ABSENT.has(field.split(" ")[1])));
    expect(new Set(actual).size).toBe(actual.length);
  },
);

test.skipIf(isMissing)(
  "CLIENT INFO has the fields of Redis in their order, and counts the same traffic",
  async () => {
    const [expected, actual] = await Promise.all(
      [redis, node].map(async (server) => {
        const client = await server.connect();
        for (const key of ["a", "b"]) await client.ask("SET", key, "value");
        const fields = (await client.ask("CLIENT", "INFO"))
          .trim()
          .split(" ")
          .map((field) => field.split("="));
        return fields.map(
          ([name, value]) => `${name} ${/^tot-(?:net|cmds)/.test(name) ? value : kindOf(name, value)}`,
        );
      }),
    );
    expect(actual).toEqual(expected);
  },
);
