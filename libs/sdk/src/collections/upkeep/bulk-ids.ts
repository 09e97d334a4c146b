// The cluster stores the query of an id, but it cannot store a function. So only a connection can see two functions under one id.
import { isPlain, type OpenCollection } from '@synod/records';
import type { BulkProgress } from '../../api/bulk-work';
import { isSame } from '../../schema/paths';

interface Use {
  readonly context: OpenCollection;
  /** The function, or a copy of the fields to set. */
  readonly change: unknown;
  isRunning: boolean;
}

/** Number of ids that a connection remembers. Each keeps its function alive. */
const IDS_MAX = 1_000;

/** Remembers the change that each id has stood for in one connection. */
export class BulkIds {
  private readonly uses = new Map<string, Use>();

  /** Runs the work of an id, and refuses a change that would be skipped in favour of another. A call that has failed frees the id. */
  async run(
    context: OpenCollection,
    id: string,
    change: unknown,
    work: () => Promise<BulkProgress>,
  ): Promise<BulkProgress> {
    const name = JSON.stringify([context.layout.name, id]);
    const use: Use = { context, change: isPlain(change) ? { ...change } : change, isRunning: true };
    const earlier = this.uses.get(name);
    const isOther = earlier !== undefined && differ(earlier, use);
    if (isOther && earlier.isRunning) throw takenError(context, id);
    this.uses.set(name, use);
    if (this.uses.size > IDS_MAX) this.uses.delete(this.uses.keys().next().value as string);
    try {
      const progress = await work();
      // Otherwise the collection was dropped meanwhile, with its ids.
      if (isOther && progress.alreadyDone) throw takenError(context, id);
      return progress;
    } catch (error) {
      if (earlier === undefined || earlier.isRunning) this.uses.delete(name);
      else this.uses.set(name, earlier);
      throw error;
    } finally {
      use.isRunning = false;
    }
  }
}

function differ(a: Use, b: Use): boolean {
  if (typeof a.change !== 'function' || typeof b.change !== 'function') return !isSame(a.change, b.change);
  // Code that runs again, as after a hot reload, opens the collection again, and makes its functions anew.
  return a.context === b.context && a.change !== b.change;
}

function takenError({ layout }: OpenCollection, id: string): Error {
  return layout.error(
    'invalid-argument',
    `this process has used the id ${JSON.stringify(id)} for another change: choose a new id; to repeat a call, pass the same function, ` +
      'and not a new one',
  );
}
