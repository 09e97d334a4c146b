// A query needs to know the sources of its rows, also across stages. Each stage on the way to a query passes notes on:
//   read ─► map task ─► shuffle ─► reduce task ─► scratch data ─► … ─► the query's task
// A step that orders rows gets the notes in the same way (text-order.ts).
import type { Attempt } from '../../attempt/attempt';
import type { Input } from '../../input/block';
import type { Results } from '../../output/results';
import type { Feed, StageSettings } from '../../settings/stages';
import { keepsRows } from '../plan/known-columns';
import type { ReadStep, Step } from '../plan/steps';
import type { RowFlow } from '../stage/map-rows';
import { InputWatch } from './input-watch';
import { withoutNotes, writeNote } from './note-transport';
import { NoteNeeds, readsNotes } from './origins';

/** Input of a map task, and the notes that come with it. */
export interface NotedInput {
  readonly input: Input;
  readonly rowOf: RowFlow['rowOf'];
  /** Reports whether the notes have all values of the row that has passed the steps. */
  readonly isNoted?: () => boolean;
  /** Returns the notes to pass on, after the last row. */
  notes(): Promise<readonly string[]>;
}

/** Notes of one stage. */
export class StageNotes {
  private readonly needs: NoteNeeds;

  constructor(
    private readonly steps: readonly Step[],
    private readonly stage: StageSettings,
  ) {
    this.needs = new NoteNeeds(steps);
  }

  /** Returns the function that adds a note to the results of a task. It drops the note unless a later step needs it. */
  writerTo(results: Results): (note: string) => void {
    const { shuffle, steps: after, write } = this.stage;
    const last = after.at(-1) ?? shuffle;
    const isNeeded = write === undefined && (last === undefined || this.needs.before.has(this.steps[last]!));
    return (note) => void (isNeeded && writeNote(results, note));
  }

  /** @param form `scratch` also if `runLocal` has replaced the input with scratch data */
  inputOf(given: Pick<NotedInput, 'input' | 'rowOf'>, form: 'scratch' | 'read', attempt: Attempt): NotedInput {
    const feed = this.stage.feeds[attempt.source]!;
    const plain = { ...given, notes: () => Promise.resolve([]) };
    if (this.needs.before.size === 0) return plain;
    if (form === 'read') return (this.needsNotes(feed) && this.watchedInput(given, feed, attempt)) || plain;
    const notes = new Set<string>();
    const passed = (): string[] => (this.needsNotes(feed) ? [...notes] : []);
    return { ...given, input: withoutNotes(given.input, notes), notes: () => Promise.resolve(passed()) };
  }

  private needsNotes({ steps: ids, read }: Feed): boolean {
    const { shuffle, write } = this.stage;
    if (shuffle !== undefined && readsNotes(this.steps[shuffle]!)) return true;
    const last = shuffle ?? ids.at(-1) ?? read;
    return write === undefined && (last === undefined || this.needs.before.has(this.steps[last]!));
  }

  private watchedInput(
    { input, rowOf }: Pick<NotedInput, 'input' | 'rowOf'>,
    feed: Feed,
    attempt: Attempt,
  ): NotedInput | undefined {
    const read = this.steps[feed.read!] as ReadStep;
    if (read.types !== undefined || read.row !== 'data') return undefined;
    const watch = new InputWatch(read, attempt);
    const seen: RowFlow['rowOf'] = (record) => {
      const row = rowOf(record);
      watch.see(row);
      return row;
    };
    const isOrigin = this.needs.origins.has(read.id);
    const isUnchanged = isOrigin && feed.steps.every((id) => keepsRows(this.steps[id]!));
    return {
      input: watch.watched(input),
      rowOf: isOrigin ? seen : rowOf,
      ...(isUnchanged && { isNoted: () => watch.notesAllValues }),
      notes: async () => [JSON.stringify(await watch.finish())],
    };
  }
}
