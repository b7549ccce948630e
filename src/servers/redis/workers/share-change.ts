import type { ProcessChange } from "../../admin/other-workers.ts";
import type { Request } from "../request.ts";

/** Repeats on the machine's other workers a `change` that `request` has made here, and then calls `reply`. Without workers, calls it at once. */
export function shareChange(request: Request, change: ProcessChange, reply: () => void): void {
  const { workers } = request.client.services;
  if (workers === null) {
    reply();
    return;
  }
  // Changes of parameters can conflict, so this worker applies its own again, in the order that all workers share.
  void workers.ask("change", change, change.type === "config" ? "all" : "others").then((answers) => {
    const failed = answers.find(([worker, failure]) => worker !== workers.number && failure !== null);
    if (failed === undefined) reply();
    else request.refuse(`ERR the change was made, except on worker ${failed[0]}: ${failed[1]}`);
  });
}
