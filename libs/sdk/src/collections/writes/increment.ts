import type { Row } from '@synod/messages';
import {
  type Amounts,
  type Condition,
  conditionText,
  type Edit,
  type Fields,
  recordOf,
  stringifyRecord,
} from '@synod/records';
import { type Call, SynodError } from '@synod/runtime';
import { SnapshotView } from '@synod/store-client';
import type { Context } from '../context';
import { writeAlone } from './single-write';

/** Edit that a leader can compute too. */
export interface Increment extends Edit {
  readonly amounts: Amounts;
  readonly condition: Condition;
}

/**
 * Increments a record outside a transaction, and returns it. If the leader declines, the increment runs as an update.
 * So every error about the record comes from the edit.
 */
export async function incrementAlone(context: Context, increment: Increment, call: Call): Promise<Fields> {
  const { store, layout, reader } = context;
  if (reader.known !== undefined) {
    const key = layout.keyAt(increment.place);
    const texts = { amounts: stringifyRecord(increment.amounts), condition: conditionText(increment.condition) };
    const { outcome, value, ts } = await store.direct.increment(
      { key, definitionVersion: reader.known.version, ...texts },
      call,
    );
    if (outcome === 'written') return recordOf(value ? { key, value } : await writtenRow(context, key, ts, call));
    // This throws if the record did not match the condition.
    if (value !== undefined) await increment.decide({ key, value, version: 0n, deadline: undefined });
  }
  return (await writeAlone(context, increment, call))?.draft?.record as Fields;
}

/** Reads the row of an increment whose first answer was lost. */
async function writtenRow({ store, layout }: Context, key: Buffer, ts: bigint, call: Call): Promise<Row> {
  try {
    const [row] = await new SnapshotView(store.reader, ts, () => call).read([key]);
    return row as Row;
  } catch (cause) {
    // Every other kind would tell the caller that the increment had no effect.
    if (!(cause instanceof SynodError)) throw cause;
    throw layout.error('outcome-unknown', 'the increment has taken effect, but its record could not be read', {
      cause,
    });
  }
}
