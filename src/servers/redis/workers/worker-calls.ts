/** Handles the calls from a machine's other workers, so that their Redis servers act as one. */
import { formatAclFile, parseAclFile } from "../../../execution/access/acl-file.ts";
import { assert, unreachable } from "../../../foundation/base/assert.ts";
import type { OtherWorkers, ProcessChange } from "../../admin/other-workers.ts";
import type { ClientServices } from "../client.ts";
import { clientLines } from "../commands/client.ts";
import { INFO_SECTIONS, infoText } from "../info-text.ts";

export class WorkerCallHandlers {
  readonly #services: ClientServices;
  readonly #workers: OtherWorkers;
  #hasSettings = false;
  #changes = 0;

  constructor(services: ClientServices, workers: OtherWorkers) {
    this.#services = services;
    this.#workers = workers;
    workers.handle("change", (change) => this.#apply(change));
    workers.handle("settings", () => {
      if (!this.#hasSettings) return null;
      const own = services.admin.settings.config().filter(({ name, value, clusterValue }) => {
        return value !== clusterValue && services.settings.changeableNames.includes(name);
      });
      return {
        config: own.map(({ name, value }) => [name, value]),
        users: formatAclFile(services.users.local),
      };
    });
    workers.handle("info", (names) =>
      infoText(services, new Set(INFO_SECTIONS.filter((section) => names.includes(section))), null),
    );
    workers.handle("list-clients", (filter) => clientLines(services, filter));
  }

  /** Copies what `CONFIG SET` and `ACL LOAD` have changed on the workers that were running before this one. */
  async copySettings(): Promise<void> {
    const { settings, users, logger } = this.#services;
    const changes = this.#changes;
    const copy = (await this.#workers.ask("settings", null)).find(([, each]) => each !== null)?.[1] ?? null;
    // The copy may be older than a change that has arrived meanwhile.
    if (changes !== this.#changes) return this.copySettings();
    this.#hasSettings = true;
    if (copy === null) return;
    const refusal = settings.apply(
      new Map(copy.config.filter(([name, value]) => settings.get(name) !== value)),
    );
    if (refusal !== null)
      logger.warn({}, `failed to take over the settings of the other workers: ${refusal}`);
    const parsed = parseAclFile(copy.users, users.rights);
    assert(parsed.errors.length === 0, "the users of another worker can be read", { errors: parsed.errors });
    users.replaceAll(parsed.users);
  }

  async #apply(change: ProcessChange): Promise<string | null> {
    const { settings, userStore, tuning, stats, times, admin, scripts } = this.#services;
    this.#changes++;
    switch (change.type) {
      case "config": {
        const refusal = settings.apply(new Map(change.values));
        await tuning.limitKnown;
        return refusal;
      }
      case "load-users":
        return (userStore?.load() ?? Promise.resolve()).then(() => null, String);
      case "reset-stats":
        stats.reset();
        times.reset();
        return null;
      case "save":
        admin.saves?.begin();
        return null;
      case "forget-scripts":
        scripts.clear();
        return null;
      default:
        return unreachable(change);
    }
  }
}
