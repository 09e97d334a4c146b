import { type CallOptions, type Synod, SynodError } from 'synod';

/** Longest prefix. With the longest plain name, it leaves room for a namespace in a key of 1,024 bytes. */
const PREFIX_BYTES_MAX = 200;

/**
 * Checks the arguments of an adapter, and returns its connection. A mistake would otherwise show only at the first request, and some libraries swallow it there.
 * @param adapter name of the adapter in errors
 * @param names options of the adapter
 * @throws {SynodError} `invalid-argument`
 */
export function connectionOf(
  adapter: string,
  synod: unknown,
  options: unknown,
  names: readonly string[],
): Promise<Synod> {
  const checked = (given: unknown): Synod => {
    if (typeof (given as Partial<Synod> | undefined)?.transaction === 'function') return given as Synod;
    throw invalid(`the first argument of ${adapter} must be the result of connectLazily() or of connect()`);
  };
  const isPromise = typeof (synod as Partial<PromiseLike<unknown>> | undefined)?.then === 'function';
  const connection = Promise.resolve(isPromise ? synod : checked(synod)).then(checked);
  // Each call of the adapter reports a failed connection. Until the first, the failure must not end the process.
  connection.catch(() => undefined);
  if (typeof options !== 'object' || options === null) throw invalid(`the options of ${adapter} must be an object`);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined) continue;
    if (!names.includes(name)) throw invalid(`${adapter} has no option ${name}; it has ${names.join(', ')}`);
    if (name === 'prefix' && (typeof value !== 'string' || value === '' || Buffer.byteLength(value) > PREFIX_BYTES_MAX))
      throw invalid(`the prefix of ${adapter} must be a text of 1 to ${PREFIX_BYTES_MAX} bytes`);
    if (name.endsWith('Ms') && !(typeof value === 'number' && value > 0))
      throw invalid(`${name} of ${adapter} must be a positive number of milliseconds`);
  }
  return connection;
}

/** Returns the options for each call of the SDK. */
export function callOptionsOf({ timeoutMs }: { readonly timeoutMs?: number | undefined }): CallOptions {
  return timeoutMs === undefined ? {} : { timeoutMs };
}

export function invalid(message: string): SynodError {
  return new SynodError('invalid-argument', message);
}
