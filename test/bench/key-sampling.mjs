/**
 * The cost of sampling hot keys: processor time per request with the sampler, as a ratio to the same node without it. Short rounds
 * alternate in one process, and the median counts. Local reads are the cheapest requests, so sampling weighs most on them.
 *
 *     npm run build && node test/bench/key-sampling.mjs
 */
import { CremaNode } from "../../dist/src/index.js";
import { KeySampler } from "../../dist/src/requests/traffic/hot-keys.js";

const ROUNDS = 101;
const BATCH = 100;
/** Far more keys and prefixes than the tables hold, which is the sampler's worst case. */
const KEYS = Array.from({ length: 20_000 }, (_, at) => `user:${at}:cart:${at % 7}`);

let isSampling = true;
const { isDue } = KeySampler.prototype;
KeySampler.prototype.isDue = function () {
  return isSampling && isDue.call(this);
};

const node = await CremaNode.open({ port: 0, shards: 1 });
const workloads = {
  async put() {
    for (let at = 0; at < KEYS.length; at += BATCH)
      await Promise.all(KEYS.slice(at, at + BATCH).map((key) => node.put(key, "value")));
  },
  async "local get"() {
    for (let pass = 0; pass < 5; pass++) for (const key of KEYS) await node.get(key);
  },
};

async function processorMicros(work, samples) {
  // The node's timers run between the rounds.
  await new Promise(setImmediate);
  isSampling = samples;
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

for (const [name, work] of Object.entries(workloads)) {
  const ratios = [];
  for (let round = 0; round < ROUNDS; round++) {
    const samplesFirst = round % 2 === 0;
    const ratio = (await processorMicros(work, samplesFirst)) / (await processorMicros(work, !samplesFirst));
    ratios.push(samplesFirst ? ratio : 1 / ratio);
  }
  ratios.sort((left, right) => left - right);
  const at = (share) => ratios[Math.floor(share * ROUNDS)].toFixed(3);
  console.log(`${name}: ${at(0.5)} (quartiles ${at(0.25)} and ${at(0.75)})`);
}
await node.terminate();
