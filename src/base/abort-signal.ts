/** What `signal` needs to be: the part of AbortSignal that is used here. */
/** The part of `AbortSignal` that Crema uses. */
export interface AbortSignalLike {
  readonly aborted: boolean;
  addEventListener(type: "abort", listener: () => void): void;
  removeEventListener(type: "abort", listener: () => void): void;
}
