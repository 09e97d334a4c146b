/** Value that is opened at its first use. Concurrent users share one try, and the first use after a failure starts the next. */
export class Lazy<T> {
  /** Undefined until a try has succeeded. */
  value: T | undefined;
  /** Try that runs, or has succeeded. */
  opening: Promise<T> | undefined;

  constructor(private readonly open: () => Promise<T>) {}

  get(): Promise<T> {
    return (this.opening ??= this.open().then(
      (value) => (this.value = value),
      (error: unknown) => {
        this.opening = undefined;
        throw error;
      },
    ));
  }

  /** Returns a value that is made from this one at its own first use. */
  map<U>(make: (value: T) => U | Promise<U>): Lazy<U> {
    return new Lazy(() => this.get().then(make));
  }
}
