import type { BatchCall, MapCall } from '../api/job';
import type { Input } from '../input/block';
import type { Results } from '../output/results';
import { batchOf } from './batch';
import type { Call } from './call';
import { LazyRecord } from './record';
import type { Stage } from './stage';
import { BatchSpan, Records, type RecordSpan } from './subjects';

/** Context of a user's map function during one attempt. */
export interface MapRun {
  readonly input: Input;
  readonly stage: Stage;
  /** Output of a job without a reducer. */
  readonly results?: Results;
}

type Run = (span: RecordSpan, call: Call) => unknown;

/** Calls a synchronous `map` for each record. */
export async function mapRecords(map: (record: MapCall) => unknown, { input, stage, results }: MapRun): Promise<void> {
  const { settings } = stage.attempt;
  const run = (span: RecordSpan, call: Call): unknown => map(new LazyRecord(span, call, settings));
  for await (const blocks of input) {
    for (const block of blocks) {
      const records = new Records(block);
      for (let span; (span = mapUntilDue(records, run, stage, results)) !== undefined;) {
        await results?.save(String(span.endPosition));
      }
    }
  }
}

/** Maps records until a checkpoint is due, and returns the record after which it is. V8 compiles a loop without `await` sooner and better. */
function mapUntilDue(records: Records, run: Run, stage: Stage, results: Results | undefined): RecordSpan | undefined {
  const { counters } = stage.attempt;
  for (let span; (span = records.next()) !== undefined;) {
    if (stage.admits(span) && settleMap(stage, span, stage.call(span, run))) counters['map-input-records']++;
    if (results?.due) return span;
  }
  return undefined;
}

/** Calls `mapBatch` for each block. Falls back to batches of one record when a bad record must be found or skipped. */
export async function mapBatches(map: (batch: BatchCall) => unknown, { input, stage, results }: MapRun): Promise<void> {
  const { placeFile, skipList, counters } = stage.attempt;
  const run = (span: RecordSpan, call: Call): unknown => map(batchOf(span, call));
  const singly = placeFile !== undefined || skipList.size > 0;

  for await (const blocks of input) {
    for (const block of blocks) {
      const whole = new BatchSpan(block);
      const call = singly ? undefined : stage.call(whole, run);
      // Records with few results each should commit whole, so that they need not emit the same keys after a crash.
      const isLarge = call !== undefined && results?.exceedsTransaction(call.pairCount, stage.outbox.size) === true;
      if (call === undefined || ((call.thrown !== undefined || isLarge) && !call.overflowed && stage.undo(call))) {
        // A function that sums within each batch emits different pairs for smaller batches.
        stage.attempt.comparable = false;
        const records = new Records(block);
        for (let span; (span = records.next()) !== undefined;) {
          if (stage.admits(span) && settleMap(stage, span, stage.call(span, run))) counters['map-input-batches']++;
          if (results?.due) await results.save(String(span.endPosition));
        }
      } else {
        if (settleMap(stage, whole, call)) counters['map-input-batches']++;
        if (results?.due) await results.save(String(whole.endPosition));
      }
    }
  }
}

/** Applies the outcome of a map call, and records the progress. Returns false if the record was skipped. */
export function settleMap(stage: Stage, span: RecordSpan, call: Call): boolean {
  const { counters, progress } = stage.attempt;
  const kept = stage.settle(call);
  if (kept) counters['map-output-pairs'] += call.pairCount;
  progress.report(span.endPosition);
  return kept;
}
