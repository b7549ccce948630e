/** Encodes what a user may do in a script, for the log entry that runs it. */

import type { RuleSet } from "../../../execution/access/rule-set.ts";
import { needsUtf8Rules } from "../../../execution/access/stored-rules.ts";
import type { User } from "../../../execution/access/user.ts";
import { scriptCommand, scriptCommandNames } from "../../../execution/scripts/script-commands.ts";
import { describeRights, withSelectors } from "../../../execution/scripts/script-rights.ts";
import { SINCE, type VersionGate } from "../../../foundation/base/cluster-version.ts";

/** The last encoding for each set of rules, and the rules and cluster version that it was made from. */
const encoded = new WeakMap<RuleSet, { readonly source: string; readonly text: string }>();

/**
 * Empty for a user who may do everything. Cluster version 2 can only allow or forbid whole commands, so there a command is forbidden when any
 * use of it is: XGROUP for a user who lacks one subcommand, SORT for a user who may not read all keys.
 */
export function rightsInScripts(user: User, gate: VersionGate): string {
  if (user.isUnrestricted) return "";
  const root = encodeRules(user, gate);
  // An older replica would ignore selectors, so until the upgrade the root rules alone decide on all replicas.
  if (user.selectors.length === 0 || !gate.allows(SINCE.aclSelectors)) return root;
  return withSelectors(
    root,
    user.selectors.map((selector) => encodeRules(selector, gate)),
  );
}

function encodeRules(rules: RuleSet, gate: VersionGate): string {
  const isExact = gate.allows(SINCE.exactScriptRights);
  const keyRules = readableRules(rules.keyRules, gate);
  const channelRules = readableRules(rules.channelRules, gate);
  const source = `${isExact} ${keyRules} ${channelRules} ${rules.commandRules}`;
  const known = encoded.get(rules);
  if (known?.source === source) return known.text;
  const forbidsPatterns = !isExact && !rules.mayReadAll;
  const forbidden = scriptCommandNames().filter(
    (name) =>
      !rules.mayRunWhole(name) || (forbidsPatterns && scriptCommand(name)?.spec.findPatterns !== undefined),
  );
  const exceptions = isExact ? forbidden.flatMap((name) => rules.allowedPartsOf(name)) : null;
  const text = describeRights({ keyRules, channelRules, forbidden, exceptions });
  encoded.set(rules, { source, text });
  return text;
}

/** Omits the patterns that an older replica would ignore, so that all replicas decide alike. */
function readableRules(rules: string, gate: VersionGate): string {
  if (gate.allows(SINCE.utf8Rules)) return rules;
  return rules
    .split(" ")
    .filter((rule) => !needsUtf8Rules(rule))
    .join(" ");
}
