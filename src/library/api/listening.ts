/** The result of `on`. It removes its listeners when it is called, and can be chained like the `on` of an `EventEmitter`. */

/** A function that removes the listeners which were added by one chain of `on` calls. */
export interface Listening<Events> {
  (): void;
  /** Adds another listener. */
  on<Type extends keyof Events>(type: Type, listener: (event: Events[Type]) => void): Listening<Events>;
}

export function listening<Events>(
  source: Pick<Listening<Events>, "on">,
  remove: () => void,
): Listening<Events> {
  const on: Listening<Events>["on"] = (type, listener) => {
    const removeNext = source.on(type, listener);
    return listening(source, () => {
      remove();
      removeNext();
    });
  };
  return Object.assign(remove, { on });
}
