import { bytesOf, type Program } from '../job';
import type { Journal } from '../journal/journal';

const PREFIX = 'bundles/';
/** Maximum total size of the program bundles that are kept only so that users can retry their jobs. */
const RETRY_BYTES_MAX = 16 * 2 ** 20;

/** Code of user programs, in memory and in the journal. Jobs with the same code share one bundle. */
export class Bundles {
  private readonly byHash = new Map<string, Buffer>();

  constructor(
    private readonly journal: Journal,
    entries: ReadonlyMap<string, string>,
  ) {
    for (const [key, value] of entries)
      if (key.startsWith(PREFIX)) this.byHash.set(key.slice(PREFIX.length), bytesOf(value));
  }

  get bytes(): number {
    return [...this.byHash.values()].reduce((sum, { length }) => sum + length, 0);
  }

  get(sha256: string): Buffer | undefined {
    return this.byHash.get(sha256);
  }

  add(sha256: string, bundle: Buffer): void {
    if (this.byHash.has(sha256)) return;
    this.byHash.set(sha256, bundle);
    this.journal.put(PREFIX + sha256, bundle.toString('base64'));
  }

  /**
   * Removes the program bundles that no job needs.
   * @param retryable programs of failed and cancelled jobs, oldest first. The newest of these programs are kept, up to a total size of
   * `RETRY_BYTES_MAX`.
   */
  collect(running: Iterable<Program>, retryable: Iterable<Program>): void {
    const kept = new Set(hashesOf(running));
    let room = RETRY_BYTES_MAX;
    for (const sha256 of hashesOf(retryable).reverse()) {
      if (!kept.has(sha256)) room -= this.get(sha256)?.length ?? 0;
      if (room >= 0) kept.add(sha256);
    }
    for (const sha256 of this.byHash.keys()) {
      if (kept.has(sha256)) continue;
      this.byHash.delete(sha256);
      this.journal.erase(PREFIX + sha256);
    }
  }
}

function hashesOf(programs: Iterable<Program>): string[] {
  return [...programs].flatMap((program) => (program.kind === 'user' ? [program.sha256] : []));
}
