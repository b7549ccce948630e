/**
 * For programs that live for seconds. V8 compiles a function for speed once it has run for a while, which pays for one that serves for hours; here
 * half of the time would go to that, unless V8 waits for longer, and a fifth for whoever runs tests of all kinds for minutes. And it lets the space
 * for new objects grow from one megabyte, by a collection each time: a twentieth of the work.
 */
export const SHORT_LIFE: readonly string[] = [
  // The V8 of Node.js 22 and later refuses this flag.
  ...(process.versions.node.startsWith("20.") ? ["--interrupt-budget=600000"] : []),
  "--min-semi-space-size=16",
];
