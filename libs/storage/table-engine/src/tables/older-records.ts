import { mayContain } from './bloom-filter';
import { compareKey, compareRecords, keyView } from './record';
import type { Run } from './run';

interface RunPosition {
  readonly run: Run;
  table: number;
  block: number;
}

/** Looks up ascending keys in the indexes and filters of some runs. Each search goes on from the last one, and reads no file. */
export class OlderRecords {
  /** Table and block of the latest key in each run. */
  private places: RunPosition[] | undefined;

  /** @param runs newest first */
  constructor(private readonly runs: readonly Run[]) {}

  /** Estimates the size of the newest record with the key of the record at `at`. Returns 0 only if there is none. */
  estimate(bytes: Buffer, at: number, hash: number): number {
    this.places ??= this.placesOf(keyView(bytes, at));
    for (const place of this.places) {
      const { tables, from } = place.run;
      let table = tables[place.table];
      for (
        ;
        table !== undefined && compareRecords(table.summary.index, table.lastEntry, bytes, at) < 0;
        place.block = 0
      )
        table = tables[++place.table];
      if (table === undefined || !mayContain(table.summary.filter, hash) || compareKey(bytes, at, from) < 0) continue;
      place.block = table.blockFrom(place.block, bytes, at);
      const size = table.estimateRecord(place.block, bytes, at);
      if (size > 0) return size;
    }
    return 0;
  }

  private placesOf(start: Uint8Array): RunPosition[] {
    return this.runs.map((run) => ({ run, table: run.overlap({ start }).low, block: 0 }));
  }
}
