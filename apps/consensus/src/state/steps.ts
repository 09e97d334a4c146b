/** Computation that yields after each piece of about a millisecond. Apply runs all pieces at once, and a read lets other work in between. */
export type Steps<T> = Generator<void, T, void>;

export function allSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
