import { collectionOf, mutationBytes, type MutationResult, type RecordIncrement } from '@synod/messages';
import {
  type Amounts,
  amountsOf,
  checkKeepsKey,
  CollectionReader,
  type Condition,
  incremented,
  Layout,
  matches,
  mutationOf,
  parseCondition,
  parseRecord,
  recordOf,
  RECORDS,
} from '@synod/records';
import { SynodError } from '@synod/runtime';
import { ANY_VERSION, type Key } from '@synod/two-phase-commit';
import { keyText } from '../../state/rows/key-text';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import type { GuardedRows } from '../gate/guarded-rows';
import type { DueKeys } from './due-keys';
import { handBack, NO_VERSION, type PlannedIncrement, type RecordState, refusal } from './planned-increment';

export interface ParsedIncrement extends Pick<RecordIncrement, 'key' | 'definitionVersion'> {
  readonly layout: Layout;
  readonly amounts: Amounts;
  readonly condition: Condition;
}

/** Size of records and writes at which a batch ends early. It bounds the time for which one request holds the event loop. */
const PLANNED_BYTES_MAX = 256 << 10;

/** @throws {SynodError} `invalid-argument` */
export function parseIncrement({ key, definitionVersion, amounts, condition }: RecordIncrement): ParsedIncrement {
  const name = collectionOf(key);
  const layout = name === undefined ? undefined : new Layout(name);
  if (layout?.placeOf(key).startsWith(RECORDS) !== true)
    throw new SynodError('invalid-argument', 'increments.key is not the key of a record');
  return {
    key,
    definitionVersion,
    layout,
    amounts: amountsOf(parseRecord(amounts, 'increments.amounts')),
    condition: parseCondition(condition),
  };
}

/** Turns increments into conditional writes. Everything that it reads is a guess, which apply checks. */
export class IncrementPlanner {
  /** State that the last sum in flight will leave, for each record that has one. */
  private readonly expected = new Map<Key, RecordState>();
  /** Reader of the collection that was used last, with its decoded definition. */
  private reader: CollectionReader | undefined;

  constructor(
    private readonly state: Pick<ShardStateMachine, 'ownership'>,
    private readonly rows: GuardedRows,
    private readonly due: DueKeys,
  ) {}

  /** Plans the first increments, at least one. Each builds on those before it. */
  plan(increments: readonly ParsedIncrement[]): PlannedIncrement[] {
    const batch: PlannedIncrement[] = [];
    const expectedInBatch = new Map<Key, RecordState>();
    let bytes = 0;
    for (const increment of increments) {
      const name = keyText(increment.key);
      const before = expectedInBatch.get(name) ?? this.expected.get(name) ?? this.stored(increment.key);
      const planned = before === undefined ? refusal(increment, undefined) : this.planOn(before, increment);
      batch.push(planned);
      if (planned.kind === 'sum') expectedInBatch.set(name, planned.after);
      bytes += (before?.value.length ?? 0) + mutationBytes(planned.write);
      if (bytes >= PLANNED_BYTES_MAX) break;
    }
    return batch;
  }

  /** Lets later batches build on the sums of this one. */
  begin(batch: readonly PlannedIncrement[]): void {
    for (const planned of batch) {
      if (planned.kind === 'sum') this.expected.set(keyText(planned.write.key), planned.after);
    }
  }

  /**
   * Forgets the sums of a batch. If one was not written, also forgets the sums that build on it, because they will fail too.
   * @param results undefined unless this copy of the batch is known to be applied
   */
  end(batch: readonly PlannedIncrement[], results: readonly MutationResult[] | undefined): void {
    for (const [at, planned] of batch.entries()) {
      if (planned.kind !== 'sum') continue;
      const name = keyText(planned.write.key);
      const last = this.expected.get(name);
      const isLastDoomed = last?.origin === planned.after.origin && results?.[at]?.outcome !== 'written';
      if (last === planned.after || isLastDoomed) this.expected.delete(name);
    }
  }

  private stored(key: Buffer): RecordState | undefined {
    // A moved key must not fail the batch before the log has shown whether the batch is a repeat.
    if (!this.state.ownership.holds(key)) return undefined;
    const row = this.rows.read({ keys: [key] }, ({ rows }) => rows.newest(key));
    return row?.value && { value: row.value, version: row.version, deadline: row.deadline, origin: Symbol() };
  }

  private planOn(before: RecordState, increment: ParsedIncrement): PlannedIncrement {
    const { key, definitionVersion, layout, amounts, condition } = increment;
    const definition = this.stored(layout.prefix);
    if (definition?.version !== definitionVersion || this.due.seemsOver(before.deadline)) return handBack(increment);
    if (this.reader?.layout.name !== layout.name) this.reader = new CollectionReader(layout);
    const { reader } = this;
    const row = { ...before, key };
    try {
      checkKeepsKey(layout, reader.definitionIn(definition).key, amounts);
      const record = recordOf(row);
      if (!matches(condition, record)) return refusal(increment, before);
      const draft = incremented(layout, row, record, amounts);
      const write = mutationOf({ layout, reader }, draft.place, row, { draft, expiry: { deadline: row.deadline } });
      if (write === undefined || this.state.ownership.runnable([write]).length === 0) return handBack(increment);
      // The caller may lack the right to read the parents of a reference. The update asks for it.
      if (write.checks.some(({ version }) => version === ANY_VERSION)) return handBack(increment);
      const after = { ...before, value: write.writes[0]?.value as Buffer, version: NO_VERSION };
      return { kind: 'sum', write, before, after };
    } catch {
      // Clients write these rows, so they may hold anything. The update meets the same error, and reports it to its own caller.
      return handBack(increment);
    }
  }
}
