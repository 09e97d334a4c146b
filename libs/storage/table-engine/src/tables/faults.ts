import { SynodError } from '@synod/runtime';

/** Errors of a read that mean lost data: a bad sector, or a file that has vanished. */
const LOSSES = new Set(['EIO', 'ENODATA', 'ENOENT']);
/** EBADMSG and EUCLEAN, with which ext4 and XFS report their own damage. Node has no names for them. */
const LOSS_NUMBERS = new Set([-74, -117]);

/** Turns the faults of a store's files into errors that name the folder. */
export class Faults {
  constructor(
    private readonly location: string,
    private readonly onCorruption: (corruption: SynodError) => void,
  ) {}

  /** Reports damaged data to the store's owner, and returns the error to throw. */
  corrupt(finding: string): SynodError {
    const corruption = new SynodError('corrupt', `store: ${this.location}: ${finding}`);
    this.onCorruption(corruption);
    return corruption;
  }

  /** Runs a decoder of a file's bytes, and reports its rejection as damage. */
  decoding<T>(name: string, decode: () => T): T {
    try {
      return decode();
    } catch (error) {
      throw error instanceof SynodError ? this.corrupt(`${name} cannot be decoded: ${error.message}`) : error;
    }
  }

  /** Converts the error of a read like `explain`. An unreadable file is damage, because a restart would only fail at the same place. */
  explainRead(error: unknown, name: string): SynodError {
    const { code = '', errno = 0, message } = error as NodeJS.ErrnoException;
    return LOSSES.has(code) || LOSS_NUMBERS.has(errno)
      ? this.corrupt(`${name} is unreadable: ${message}`)
      : this.explain(error);
  }

  /** Waits for a read, and converts its error. */
  reading(name: string, read: Promise<Buffer>): Promise<Buffer> {
    return read.catch((error: unknown) => Promise.reject(this.explainRead(error, name)));
  }

  /** Converts an error of the operating system into a `SynodError`. */
  explain(error: unknown): SynodError {
    if (error instanceof SynodError) return error;
    const message = (error as Error | undefined)?.message ?? String(error);
    const advice = `check the disk of ${this.location} and its free space, then start the node again`;
    return new SynodError('unavailable', `${message}; ${advice}`, { cause: error });
  }
}

export function isMissing(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ENOENT';
}
