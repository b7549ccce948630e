import { HeldChanges } from "../../src/requests/replica/quarantine/held-changes.ts";

/** Calls the listeners after each entry that a `CacheMachine` applies, as a replica does for its watchers. */
export function watchMachine(machine, onChange, onNote = () => {}) {
  const held = new HeldChanges();
  const apply = machine.apply.bind(machine);
  machine.observers.add(held);
  machine.apply = (...entry) => {
    held.begin(Infinity);
    const replies = apply(...entry);
    held.release({ onChange, onNote, onReplaced() {} });
    return replies;
  };
}
