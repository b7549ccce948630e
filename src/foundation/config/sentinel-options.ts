/** The options of the Sentinel port. */
import { doorPort, type OptionSpec, text } from "./option-kinds.ts";

const NAME_CHARACTERS_MAX = 128;

const sentinelName: OptionSpec<string, "sentinel-name"> = {
  ...text(NAME_CHARACTERS_MAX, {
    flag: "sentinel-name",
    group: "listening",
    scope: "machine",
    meaning: "name of the primary that Sentinel clients ask for",
    placeholder: "name",
  }),
  default: "mymaster",
  check(name, value) {
    // Spaces separate the fields of Sentinel's events.
    if (typeof value !== "string" || !/^[!-~]+$/.test(value) || value.length > NAME_CHARACTERS_MAX)
      throw new TypeError(
        `option ${name} must be 1 to ${NAME_CHARACTERS_MAX} ASCII characters without spaces`,
      );
  },
};

export const SENTINEL_OPTIONS = {
  /**
   * Port that answers the Redis Sentinel protocol: 0 = any free port, null = disabled. Needs `respPort`, and has its passwords and TLS.
   * @see docs/guides/connecting.md
   */
  sentinelPort: doorPort({
    flag: "sentinel-port",
    group: "listening",
    scope: "machine",
    meaning: "port for Redis Sentinel clients; 0 = any free port",
  }),
  /** Name of the primary that Sentinel clients ask for. All members should have the same. */
  sentinelName,
} as const;
