/** The syntax of seeds that name a provider, such as `file:/etc/crema/seeds`. Parsing opens nothing. */
import { parseAddress } from "../../foundation/base/address.ts";

export type SeedSource =
  | { readonly kind: "file"; readonly path: string }
  | { readonly kind: "exec"; readonly program: string; readonly args: readonly string[] }
  | { readonly kind: "mdns"; readonly name: string }
  | AwsSource
  | KubernetesSource;

export interface AwsSource {
  readonly kind: "aws";
  readonly tags: readonly (readonly [key: string, value: string])[];
  readonly region: string | null;
  readonly port: number | null;
}

export interface KubernetesSource {
  readonly kind: "k8s";
  readonly selector: string;
  readonly namespace: string | null;
  /** The directory of the service account's files. */
  readonly account: string | null;
  readonly port: number | null;
}

/** The options record a program's provider object as this prefix, followed by the provider's name. */
export const CUSTOM_PREFIX = "provider://";

const PREFIX = /^(file|exec|aws|k8s|mdns):(.*)$/s;

/** Whether the seed `text` names a provider. `file:7946` does not: it is the host "file", as in releases without providers. */
export function isProviderSeed(text: string): boolean {
  return text.startsWith(CUSTOM_PREFIX) || (PREFIX.test(text) && parseAddress(text, 1) === null);
}

/** Splits a comma-separated list of seeds. `exec:`, `aws:` and `k8s:` may contain commas, so they take the rest of the text. */
export function splitSeeds(text: string): readonly string[] {
  const parts = text.split(",");
  const at = parts.findIndex((part) => /^\s*(exec|aws|k8s):/.test(part) && isProviderSeed(part.trim()));
  return at < 0 ? parts : [...parts.slice(0, at), parts.slice(at).join(",")];
}

/** A seed for logs and reports: the arguments of an `exec:` seed may hold a token. */
export function withoutArguments(seed: string): string {
  return seed.replace(/^(exec:\s*\S+)\s.*/s, "$1 ...");
}

/** Parses a seed for which {@link isProviderSeed} holds. Throws a `TypeError` that shows the right form. */
export function parseSeedSource(text: string): SeedSource {
  const [, kind, rest = ""] = PREFIX.exec(text) ?? [];
  const refuse = (advice: string): never => {
    throw new TypeError(`'${text}' is not a valid seed: ${advice}`);
  };
  const argument = rest.trim();
  if (text.includes("\0")) refuse("it contains a null character");
  switch (kind) {
    case "file":
      if (argument === "" || argument.startsWith("//"))
        refuse("write file:PATH, as in file:/etc/crema/seeds");
      return { kind, path: argument };
    case "exec":
      return parseCommand(argument, refuse);
    case "mdns":
      if (!/^[a-z0-9][a-z0-9-]{0,39}$/i.test(argument))
        refuse("write mdns:NAME, with up to 40 letters, digits and hyphens");
      return { kind, name: argument.toLowerCase() };
    case "aws":
      return parseAws(argument, refuse);
    case "k8s":
      return parseKubernetes(argument, refuse);
    default:
      return refuse("the providers are file:, exec:, aws:, k8s: and mdns:");
  }
}

type Refuse = (advice: string) => never;

/** Spaces separate words, except inside quotes. Backslashes are ordinary characters, for the paths of Windows. */
function parseCommand(command: string, refuse: Refuse): SeedSource {
  const quoted = /"([^"]*)"|'([^']*)'/g;
  const unquoted = command.replace(quoted, "_");
  if (/["']/.test(unquoted)) refuse("a quote is not closed");
  if (/(^|\s)(\||\|\||&&|;|<|\d?>\S*)(\s|$)/.test(unquoted))
    refuse("no shell runs the command: put pipes and redirections into a script");
  const words = command.match(/(?:[^\s"']|"[^"]*"|'[^']*')+/g) ?? [];
  const [program = "", ...args] = words.map((word) => word.replace(quoted, "$1$2"));
  if (program === "") refuse("write exec:COMMAND");
  return { kind: "exec", program, args };
}

function parseAws(argument: string, refuse: Refuse): AwsSource {
  const form = "write aws:tag=KEY=VALUE, optionally followed by ;tag=KEY=VALUE, ;region=NAME and ;port=N";
  // As a part of the tag's value this would silently match nothing.
  if (/,\s*(tag|region|port)=/.test(argument)) refuse(form);
  const parts = argument.split(";").map((part) => part.trim());
  const tags = parts
    .filter((part) => part.startsWith("tag="))
    .map((part) => {
      const [, key, value] = /^tag=([^=]+)=(.+)$/s.exec(part) ?? [];
      return key === undefined || value === undefined ? refuse(form) : ([key, value] as const);
    });
  if (tags.length === 0) refuse(form);
  const others = parts.filter((part) => !part.startsWith("tag="));
  const settings = parseSettings(others, ["region", "port"], () => refuse(form));
  return { kind: "aws", tags, region: settings.get("region") ?? null, port: portOf(settings, refuse) };
}

function parseKubernetes(argument: string, refuse: Refuse): KubernetesSource {
  const form = "write k8s:SELECTOR, optionally followed by ;namespace=NAME, ;port=N and ;account=DIRECTORY";
  const [selector = "", ...others] = argument.split(";").map((part) => part.trim());
  if (selector === "") refuse(form);
  const settings = parseSettings(others, ["namespace", "port", "account"], () => refuse(form));
  const [namespace, account] = [settings.get("namespace") ?? null, settings.get("account") ?? null];
  return { kind: "k8s", selector, namespace, account, port: portOf(settings, refuse) };
}

function parseSettings(
  parts: readonly string[],
  names: readonly string[],
  refuse: () => never,
): ReadonlyMap<string, string> {
  const settings = new Map<string, string>();
  for (const part of parts) {
    const [, name = "", value = ""] = /^(\w+)=(.+)$/s.exec(part) ?? [];
    if (!names.includes(name) || settings.has(name)) refuse();
    settings.set(name, value);
  }
  return settings;
}

function portOf(settings: ReadonlyMap<string, string>, refuse: Refuse): number | null {
  const text = settings.get("port");
  if (text === undefined) return null;
  return parseAddress(`host:${text}`)?.port ?? refuse("the port must be 1 .. 65535");
}
