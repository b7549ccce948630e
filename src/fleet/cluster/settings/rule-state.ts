/** The placement rules, as the one shared setting of the kind `placement`. */
import { NO_RULES, type RuleState } from "../../../foundation/sharding/key-rules.ts";
import type { ClusterMap } from "../cluster-map.ts";
import { NO_SHARED_SETTINGS, type SettingChange, type SharedSettings } from "./shared-settings.ts";

const NAME = "rules";

export function ruleStateOf(settings: SharedSettings | undefined): RuleState {
  const text = settings?.placement.get(NAME);
  if (text === undefined) return NO_RULES;
  const [epoch, movedRevision, rules = "", next = null] = text.split("\n");
  return { epoch: Number(epoch), movedRevision: Number(movedRevision), rules, next };
}

export function ruleChange({ epoch, movedRevision, rules, next }: RuleState): SettingChange {
  const lines = [epoch, movedRevision, rules, ...(next === null ? [] : [next])];
  return { kind: "placement", name: NAME, value: lines.join("\n") };
}

/** Returns the fields of a cluster map that derive from `shared`. */
export function sharedFields(shared: SharedSettings): Pick<ClusterMap, "shared" | "keyRules"> {
  return shared.placement.size === 0 ? { shared } : { shared, keyRules: ruleStateOf(shared).rules };
}

/** Returns the part of `settings` that a client needs to find keys. */
export function settingsForClients(settings: SharedSettings): SharedSettings {
  return { ...NO_SHARED_SETTINGS, placement: settings.placement };
}
