import type { ProcessChange } from "../../admin/other-workers.ts";
import type { Request } from "../request.ts";

/** Changes that can conflict are applied again by the worker that made them, in the order that all workers share. */
const ORDERED: ReadonlySet<ProcessChange["type"]> = new Set(["config", "set-user", "remove-users"]);

/** Repeats on the machine's other workers a `change` that `request` has made here, and then calls `reply`. Without workers, calls it at once. */
export function shareChange(request: Request, change: ProcessChange, reply: () => void): void {
  const { workers } = request.client.services;
  if (workers === null) {
    reply();
    return;
  }
  void workers.ask("change", change, ORDERED.has(change.type) ? "all" : "others").then((answers) => {
    const failed = answers.find(([worker, failure]) => worker !== workers.number && failure !== null);
    if (failed === undefined) reply();
    else request.refuse(`ERR the change was made, except on worker ${failed[0]}: ${failed[1]}`);
  });
}
