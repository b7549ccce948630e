import { expect, test } from "vitest";
import { MachineLog } from "../../../../cli/workers/machine-log.ts";
import { isWorkerDetail } from "../../../../src/control/status/events/event-subject.ts";
import { describeEvent } from "../../../../src/control/status/events/event-text.ts";
import { MemberEvents } from "../../../../src/control/status/events/member-events.ts";

const WORKERS = [1, 2].map((number) => ({
  nodeId: `w${number}`,
  address: { host: "b", port: number },
  worker: { machine: "B", number },
}));

/** The lines for a script of events such as `died2`, and of the steps `listed`, `removed` and `later`. */
function linesOf(script: string): string[] {
  const emitted = [];
  let nowMs = 0;
  let reported = 0;
  const control = { map: { members: [] }, isRemoved: () => control.map.members.length === 0 };
  const events = new MemberEvents({
    tasks: { add() {}, wake() {} },
    control,
    worker: { machine: "A" },
    clock: { nowMs: () => nowMs },
    gossip: { member: () => ({}) },
    events: { emit: (event) => emitted.push(event) },
  });
  for (const step of script.split(" ")) {
    const worker = WORKERS[Number(step.at(-1)) - 1];
    if (worker !== undefined) {
      events.report({ type: `member-${step.slice(0, -1)}`, nodeId: worker.nodeId, address: worker.address });
      reported++;
    } else if (step === "later") nowMs += 5_000;
    else {
      control.map = { members: step === "listed" ? WORKERS : [] };
      events.mapChanged();
    }
    events.releaseDue();
  }
  expect(emitted).toHaveLength(reported);
  return emitted.filter((event) => !isWorkerDetail(event)).map(describeEvent);
}

const JOINED = "machine B joined at b:1";

test.each([
  [
    "suspected1 suspected2 died2 died1 joined2 joined1",
    ["machine B at b:1 is suspected to be dead", "machine B at b:1 is dead", JOINED],
  ],
  [
    "suspected2 died2 joined2",
    ["worker 2 of machine B at b:1 is dead", "worker 2 of machine B joined at b:1"],
  ],
  ["left1 left2", ["machine B at b:1 left"]],
  ["removed left1 left2", ["machine B at b:1 left"]],
])("the events '%s' of two workers are shown by machine", (script, lines) => {
  expect(linesOf(`joined1 joined2 listed ${script}`)).toEqual([JOINED, ...lines]);
});

test("a node that the map never lists is reported as a member", () => {
  expect(linesOf("joined1 later")).toEqual(["member w1 joined at b:1"]);
  expect(linesOf("joined1 left1")).toEqual(["member w1 joined at b:1", "member w1 at b:1 left"]);
});

test("a parent logs each occurrence once, however many workers report it", () => {
  const levels = [];
  const log = new MachineLog({ warn: () => levels.push("warn"), debug: () => levels.push("debug") });
  const line = { level: "warn", message: "full", subject: "disk" };
  for (const worker of [1, 2, 2, 1]) log.write(worker, line, 0);
  log.write(3, line, 60_000);
  expect(levels).toEqual(["warn", "debug", "warn", "debug", "warn"]);
});
