/**
 * Computation that yields after each piece of about a millisecond. Apply runs all pieces at once, and a read lets other work in between.
 * A piece that has added to the result yields the size of that addition.
 */
export type Steps<T> = Generator<number | undefined, T, void>;

export function allSteps<T>(steps: Steps<T>): T {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
