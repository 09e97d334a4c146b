// The map tasks of a stage: records become rows, pass the fused steps, and go to a shuffle or to the output.
import type { Emit } from '../../api/job';
import type { Place } from '../../attempt/failure';
import type { Call, Subject } from '../../user/call';
import { type MapRun, settleMap } from '../../user/map';
import { LazyRecord } from '../../user/record';
import { Records, type RecordSpan } from '../../user/subjects';
import type { RowStep } from '../plan/steps';
import { fused, type Take } from '../rows/row-steps';
import { NO_SUBJECT, type Sender } from '../shuffles/shuffle';

/** Size of the input after which a sender is flushed in any case. A key may be a slice of a block, and would keep it in memory. */
const FLUSH_BYTES = 32 * 2 ** 20;

/** Way from a record of one input to the end of its map task. */
export interface RowFlow {
  readonly rowOf: (record: LazyRecord) => unknown;
  readonly steps: readonly RowStep[];
  /** Returns the receiver of the rows. */
  readonly senderTo: (emit: Emit) => Sender;
}

export async function mapRows({ rowOf, steps, senderTo }: RowFlow, run: MapRun): Promise<void> {
  const { stage, results } = run;
  const { settings, placeFile } = stage.attempt;
  let emit: Emit = () => undefined;
  const sender = senderTo((key, value) => emit(key, value));
  const skips = settings.skippedMax > 0;
  const { take, endRecord } = skips ? wholeRecords(steps, sender) : rowByRow(steps, sender);
  let flushedAt = 0;
  const mapRecord = (span: RecordSpan, call: Call): void => {
    ({ emit } = call);
    take(rowOf(new LazyRecord(span, call, settings)));
    endRecord?.();
    if (span.endPosition - flushedAt < FLUSH_BYTES) return;
    flushedAt = span.endPosition;
    sender.flush?.();
  };

  // A call for each record is needed only to skip it, to name it after a crash, or to resume after it.
  const isCareful = skips || placeFile !== undefined || results?.format === 'store';
  await (isCareful ? mapSpans(mapRecord, run) : mapBlocks(mapRecord, run));
  if (sender.flush === undefined) return;
  const last = stage.call(NO_SUBJECT, (_, call) => {
    ({ emit } = call);
    sender.flush?.();
  });
  stage.settle(last);
}

interface Feeding {
  readonly take: Take;
  readonly endRecord?: () => void;
}

function rowByRow(steps: readonly RowStep[], sender: Sender): Feeding {
  const take = fused(steps, (row) => {
    sender.add(sender.prepare(row));
    if (sender.isFull === true) sender.flush?.();
  });
  return { take };
}

/** Adds the rows of a record only after all of them are prepared, so that a skipped record adds none. */
function wholeRecords(steps: readonly RowStep[], sender: Sender): Feeding {
  let prepared: unknown[] = [];
  const prepare = fused(steps, (row) => void prepared.push(sender.prepare(row)));
  return {
    take(row) {
      prepared = [];
      prepare(row);
    },
    endRecord() {
      for (const row of prepared) sender.add(row);
      if (sender.isFull === true) sender.flush?.();
    },
  };
}

/** Maps each record in a call of its own. */
async function mapSpans(
  mapRecord: (span: RecordSpan, call: Call) => void,
  { input, stage, results }: MapRun,
): Promise<void> {
  const { counters } = stage.attempt;
  for await (const blocks of input) {
    for (const block of blocks) {
      const records = new Records(block);
      for (let span; (span = records.next()) !== undefined;) {
        if (stage.admits(span) && settleMap(stage, span, stage.call(span, mapRecord))) counters['map-input-records']++;
        if (results?.due) await results.save(String(span.endPosition));
      }
    }
  }
}

/** Maps each block in one call. An error fails the attempt, and still names its record. */
async function mapBlocks(mapRecord: (span: RecordSpan, call: Call) => void, { input, stage }: MapRun): Promise<void> {
  const { counters, progress } = stage.attempt;
  const run = (cursor: RecordCursor, call: Call): void => {
    while (cursor.advance()) {
      mapRecord(cursor.span!, call);
      progress.report(cursor.span!.endPosition);
    }
  };
  for await (const blocks of input) {
    for (const block of blocks) {
      const cursor = new RecordCursor(new Records(block));
      const call = stage.call(cursor, run);
      stage.settle(call);
      counters['map-input-records'] += cursor.count;
      counters['map-output-pairs'] += call.pairCount;
    }
  }
}

/** Subject of a call that moves through many records. */
class RecordCursor implements Subject {
  span: RecordSpan | undefined = undefined;
  count = 0;

  constructor(private readonly records: Records) {}

  get id(): string {
    return (this.span ?? NO_SUBJECT).id;
  }

  place(): Place {
    return (this.span ?? NO_SUBJECT).place();
  }

  advance(): boolean {
    const next = this.records.next();
    if (next === undefined) return false;
    this.span = next;
    this.count++;
    return true;
  }
}
