/**
 * The commands and categories of Redis 8 and Valkey 9 that are neither Crema's nor in `redis-commands.ts`. Their ACL files may name them. A rule
 * for one of them changes nothing here, and is not kept. Other unknown names are refused, because they may be misspelt denials.
 */
const COMMANDS: ReadonlySet<string> = new Set(
  `arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset arnext arop arring arscan arseek arset
  vadd vcard vdim vemb vgetattr vinfo vismember vlinks vrandmember vrange vrem vsetattr vsim
  client|capa client|import-source clusterscan cluster|cancelslotmigrations cluster|flushslot cluster|getslotmigrations cluster|migrateslots
  cluster|migration cluster|slot-stats cluster|syncslots commandlog commandlog|get commandlog|help commandlog|len commandlog|reset
  hotkeys hotkeys|get hotkeys|help hotkeys|reset hotkeys|start hotkeys|stop increx script|show trimslots xcfgset xidmprecord xnack`.split(
    /\s+/,
  ),
);

/** The commands of the modules that come with these servers. */
const MODULE_COMMAND = /^(?:bf|cf|cms|_?ft|json|search|tdigest|timeseries|topk|ts)\.[\w|.-]+$/;

const CATEGORY = /^@(?:array|bloom|cms|cuckoo|json|search|tdigest|timeseries|topk)$/;

/** `name` is a rule in lower case, without its sign. */
export function isForeign(name: string): boolean {
  return COMMANDS.has(name) || MODULE_COMMAND.test(name) || CATEGORY.test(name);
}
