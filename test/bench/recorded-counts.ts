/**
 * The counts that `bench calls` and `bench copies` compare with. Unlike times they repeat, so they reveal small regressions. Lower a value
 * together with the change that saves work.
 */

/** A count fails above this multiple of its recorded value. */
const RISE_MAX = 1.05;

export const RECORDED_CALLS = Object.freeze({
  SET: 1_971,
  GET: 561,
  "MGET of 16": 1_170,
  "MULTI of HSET and EXPIRE": 3_121,
  "EVALSHA of a rate limiter": 3_137,
  "BullMQ job": 40_417,
  "SET under a watch": 2_077,
  "GET with leases": 271,
  "MGET of 16 with leases": 786,
});

export const RECORDED_COPIES = Object.freeze({ "10 kB": 7.9, "100 kB": 8.8 });

/** A count far below its record means that the counter has missed the work, or that the record is outdated. */
export function verdictOf(count: number, recorded: number): "ok" | "ROSE" | "TOO LOW" {
  if (count > RISE_MAX * recorded) return "ROSE";
  return count >= recorded / 2 ? "ok" : "TOO LOW";
}
