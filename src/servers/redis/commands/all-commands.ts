/** Every command that needs a connection, or the node. Those about data are in `src/execution/commands`. */
export { ACL } from "./acl.ts";
export { AUTH } from "./auth.ts";
export { BGREWRITEAOF } from "./bgrewriteaof.ts";
export { BGSAVE, LASTSAVE } from "./bgsave.ts";
export { CLIENT } from "./client.ts";
export { CLUSTER } from "./cluster.ts";
export { COMMAND } from "./command.ts";
export { CONFIG } from "./config.ts";
export { DEBUG } from "./debug.ts";
export { EVAL, EVAL_RO, EVALSHA, EVALSHA_RO } from "./eval.ts";
export { FCALL, FCALL_RO } from "./fcall.ts";
export { HELLO } from "./hello.ts";
export { INFO } from "./info.ts";
export { LATENCY } from "./latency.ts";
export { LOLWUT } from "./lolwut.ts";
export { MEMORY } from "./memory.ts";
export { MODULE } from "./module.ts";
export { MONITOR } from "./monitor.ts";
export { DISCARD, EXEC, MULTI } from "./multi.ts";
export { PING } from "./ping.ts";
export { POSITION, WAITPOS } from "./position.ts";
export { PUBLISH, SPUBLISH } from "./publish.ts";
export { PUBSUB } from "./pubsub.ts";
export { QUIT } from "./quit.ts";
export { READONLY, READWRITE } from "./readonly.ts";
export { RESET } from "./reset.ts";
export { ROLE } from "./role.ts";
export { SCRIPT } from "./script.ts";
export { SLOWLOG } from "./slowlog.ts";
export {
  PSUBSCRIBE,
  PUNSUBSCRIBE,
  SSUBSCRIBE,
  SUBSCRIBE,
  SUNSUBSCRIBE,
  UNSUBSCRIBE,
} from "./subscribe.ts";
export { PSYNC, REPLCONF, SYNC } from "./sync.ts";
export { WAIT, WAITAOF } from "./wait.ts";
export { UNWATCH, WATCH } from "./watch.ts";
