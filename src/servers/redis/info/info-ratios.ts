/** The fields of INFO that are quotients of other fields. They are computed again after the fields of workers have been added up. */

const RATIOS: Readonly<Record<string, readonly [dividend: string, divisor: string, unit: "" | "%"]>> = {
  used_memory_peak_perc: ["used_memory", "used_memory_peak", "%"],
  used_memory_dataset_perc: ["used_memory_dataset", "used_memory", "%"],
  mem_fragmentation_ratio: ["used_memory_rss", "allocator_allocated", ""],
  avg_pipeline_length: ["avg_pipeline_length_sum", "avg_pipeline_length_cnt", ""],
};

/** Returns the quotients whose operands are in `fields`. */
export function ratioFields(fields: ReadonlyMap<string, string | number>): (readonly [string, string])[] {
  return Object.entries(RATIOS)
    .filter(([, [dividend, divisor]]) => fields.has(dividend) && fields.has(divisor))
    .map(([name, [dividend, divisor, unit]]) => {
      const ratio = Number(fields.get(dividend)) / Math.max(1, Number(fields.get(divisor)));
      return [name, `${(unit === "%" ? 100 * ratio : ratio).toFixed(2)}${unit}`];
    });
}
