const INSPECT = Symbol.for('nodejs.util.inspect.custom');

/**
 * Makes the instances of a class show only a name to `JSON.stringify`, `util.inspect` and loggers. Otherwise a log line with such an object
 * holds all that the object reaches, including passwords, tokens and private keys. Call it in a static block of the class.
 * A class with its own `toJSON` keeps it.
 */
export function conceal({ prototype }: { readonly prototype: object }, name: string): void {
  const shown = { value: (): string => `[${name}]`, writable: true, configurable: true };
  Object.defineProperty(prototype, INSPECT, shown);
  if (!Object.hasOwn(prototype, 'toJSON')) Object.defineProperty(prototype, 'toJSON', shown);
}
