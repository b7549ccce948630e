/**
 * A log that cannot be written costs lines, and nothing else; how many is said when it can be written again.
 */
import { describe, expect, it } from "vitest";
import { openLog } from "../../cli/daemon/log.ts";
import { toFile } from "../../cli/daemon/log-output.ts";

/** A disk for `bytes` more. */
class Disk {
  text = "";
  left = Number.POSITIVE_INFINITY;

  readonly write = (_file: number, bytes: Uint8Array): number => {
    const fitting = bytes.subarray(0, this.left);
    if (fitting.length === 0) throw new Error("ENOSPC: no space left on device, write");
    this.text += Buffer.from(fitting).toString();
    this.left -= fitting.length;
    return fitting.length;
  };
}

describe.each(["json", "pretty"] as const)("a log in %s", (format) => {
  it("goes on without the lines that do not fit, and says how many are missing", () => {
    const disk = new Disk();
    const log = openLog(format, "info", toFile(1, disk.write));
    log.info("first");
    disk.left = 20;
    log.info("torn");
    log.info("lost");
    disk.left = Number.POSITIVE_INFINITY;
    log.info("again");
    log.info("last");
    const lines = disk.text.trimEnd().split("\n");
    expect(lines).toHaveLength(5);
    expect(lines[0]).toContain("first");
    expect(lines[1]).toHaveLength(20);
    expect(lines[2]).toContain("again");
    expect(lines[3]).toContain("2 log lines were dropped: ENOSPC: no space left on device");
    expect(lines[4]).toContain("last");
  });

  it("that stays full is asked nothing more than to try", () => {
    const disk = new Disk();
    disk.left = 0;
    const log = openLog(format, "info", toFile(1, disk.write));
    for (let line = 0; line < 100; line++) log.info("lost");
    expect(disk.text).toBe("");
  });
});
