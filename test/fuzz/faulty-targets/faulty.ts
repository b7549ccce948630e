/** A target with one fault of each kind, to test the harness. */
export const target = {
  name: "faulty",
  weight: 1,
  quickSeeds: 0,
  heapMb: 32,
  run(seed: number): void {
    if (seed === 1) throw new Error("wrong result");
    if (seed === 2) process.exit(7);
    const kept = [];
    while (seed === 3) kept.push(new Array(10_000).fill(seed));
    while (seed === 4) kept.length = 0;
  },
};
