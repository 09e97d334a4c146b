import { SynodError } from '../errors';

/**
 * Loads a package with native code. Call this on first use, so that a program without the need runs where the package has no binary.
 * @param purpose what the package does here, such as `checks passwords`
 * @throws {SynodError} `failed-precondition`, with one line that names the package
 */
export function loadNative<T>(name: string, purpose: string, load: () => unknown): T {
  try {
    return load() as T;
  } catch (cause) {
    const [reason] = (cause instanceof Error ? cause.message : String(cause)).trim().split('\n');
    throw new SynodError(
      'failed-precondition',
      `the native module ${name}, which ${purpose}, is missing or has no binary for ${process.platform}-${process.arch} (${reason}); ` +
        `install ${name}, or the whole package of Synod with its optional dependencies, on a platform that the module supports`,
      { cause },
    );
  }
}
