/**
 * Reads the settings that the AWS command line takes from the environment and the shared files, where the JavaScript SDK ignores
 * them or treats them differently. Credentials, retries and all other settings are left to the SDK.
 *
 * @see docs/guides/backups.md
 */
// @public
import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import * as tls from "node:tls";

/** The settings of one service, as the environment and the files have them now. */
export interface AwsSettings {
  /** The selected profile. A nested setting is named like `s3.addressing_style`. */
  readonly profile: ReadonlyMap<string, string>;
  /** The URL of a custom endpoint, or an empty string for the standard endpoints of AWS. */
  readonly endpoint: string;
  /** Options for the SDK's client. */
  readonly client: {
    readonly ignoreCache: true;
    readonly endpoint?: string;
    readonly useFipsEndpoint?: false;
    readonly useDualstackEndpoint?: false;
  };
  /** Options for the client's request handler. */
  readonly handler: { readonly httpsAgent?: { readonly secureContext: tls.SecureContext } };
}

type Sections = Map<string, Map<string, string>>;

/**
 * Reads the current settings of `service`. `givenEndpoint` replaces the configured one unless it is empty. Rejects if the CA
 * bundle cannot be read.
 */
export async function readAwsSettings(service: "s3" | "ec2", givenEndpoint: string): Promise<AwsSettings> {
  const { env } = process;
  const config = await readSections(env.AWS_CONFIG_FILE || "~/.aws/config");
  const credentials = await readSections(env.AWS_SHARED_CREDENTIALS_FILE || "~/.aws/credentials");
  const name = env.AWS_PROFILE || "default";
  const sections = [name === "default" ? config.get(name) : [], config.get(`profile ${name}`)];
  const profile = new Map([...sections, credentials.get(name)].flatMap((section) => [...(section ?? [])]));
  const ignores = env.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS || profile.get("ignore_configured_endpoint_urls");
  const configured =
    env[`AWS_ENDPOINT_URL_${service.toUpperCase()}`] ||
    env.AWS_ENDPOINT_URL ||
    config.get(`services ${profile.get("services")}`)?.get(`${service}.endpoint_url`) ||
    profile.get("endpoint_url");
  const endpoint = givenEndpoint || (ignores?.toLowerCase() === "true" ? "" : (configured ?? ""));
  const bundle = env.AWS_CA_BUNDLE || profile.get("ca_bundle");
  return {
    profile,
    endpoint,
    client: {
      // Without this option, the SDK reads each shared file once per process.
      ignoreCache: true,
      // The SDK refuses to combine these with an endpoint.
      ...(endpoint === "" ? {} : { endpoint, useFipsEndpoint: false, useDualstackEndpoint: false }),
    },
    handler:
      bundle && !endpoint.startsWith("http:")
        ? { httpsAgent: { secureContext: await contextWithBundle(bundle) } }
        : {},
  };
}

/** Parses a shared AWS file into its sections. As in the SDK, a file that cannot be read has no settings. */
async function readSections(path: string): Promise<Sections> {
  const text = await readFile(expandHome(path), "utf8").catch(() => "");
  const sections: Sections = new Map();
  let section = new Map<string, string>();
  let parent = "";
  for (const line of text.split("\n")) {
    const content = line.replace(/(^|\s)[#;].*/s, "").trim();
    const [, title] = /^\[(.*)\]$/.exec(content) ?? [];
    const [, key, value = ""] = /^([^=]+?)\s*=\s*(.*)$/.exec(content) ?? [];
    if (title !== undefined) {
      const name = title.replace(/["']/g, "").replace(/\s+/g, " ").trim();
      section = sections.get(name) ?? new Map();
      sections.set(name, section);
      parent = "";
    } else if (key !== undefined && value === "") parent = `${key}.`;
    else if (key !== undefined) {
      if (!/^\s/.test(line)) parent = "";
      section.set(parent + key, value);
    }
  }
  return sections;
}

/** Returns a TLS context that trusts the authorities in `bundle` in addition to those of Node.js. */
async function contextWithBundle(bundle: string): Promise<tls.SecureContext> {
  const added = await readFile(expandHome(bundle), "utf8").catch((cause: Error) => {
    throw new Error(`cannot read the CA bundle of AWS_CA_BUNDLE or ca_bundle: ${cause.message}`, { cause });
  });
  return tls.createSecureContext({ ca: [added, ...tls.getCACertificates()] });
}

function expandHome(path: string): string {
  return path.startsWith("~/") ? join(homedir(), path.slice(2)) : path;
}
