/**
 * The counts that `bench calls` and `bench copies` compare with. Unlike times they repeat, so they reveal small regressions. Lower a value
 * together with the change that saves work.
 */

/** A count fails above this multiple of its recorded value. */
const RISE_MAX = 1.05;

export const RECORDED_CALLS = Object.freeze({
  SET: 3_620,
  GET: 819,
  "MGET of 16": 1_523,
  "MULTI of HSET and EXPIRE": 4_961,
  "EVALSHA of a rate limiter": 5_517,
  "BullMQ job": 62_130,
  "SET under a watch": 3_735,
  "GET with leases": 337,
  "MGET of 16 with leases": 942,
});

export const RECORDED_COPIES = Object.freeze({ "10 kB": 19.6, "100 kB": 25 });

/** A count far below its record means that the counter has missed the work, or that the record is outdated. */
export function verdictOf(count: number, recorded: number): "ok" | "ROSE" | "TOO LOW" {
  if (count > RISE_MAX * recorded) return "ROSE";
  return count >= recorded / 2 ? "ok" : "TOO LOW";
}
