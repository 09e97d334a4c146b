// `aggregate` sends one pair for each group of a map task, not one for each row. The value is the key and the state of each field.
import { rowMaker } from '../../input/table';
import { type AggregateStep, type RowFunction, stepError } from '../plan/steps';
import { decodeRow, encodeRow } from '../rows/row-json';
import { type Accumulator, accumulatorOf, isOrdinary, problemWith } from './accumulators';
import { GroupIndex } from './group-index';
import {
  eachGroup,
  type EmitText,
  keyIn,
  NO_SUBJECT,
  ONE_GROUP,
  type Reduction,
  rowIn,
  type Sender,
  type Shuffle,
} from './shuffle';

/** Estimated memory of the groups at which a map task sends them. */
const GROUPS_BYTES_MAX = 32 * 2 ** 20;
/** Estimated memory of a group without its key, and of each of its fields. */
const [GROUP_BYTES, FIELD_BYTES] = [400, 120];

interface Group {
  readonly key: string;
  /** Key as the text of a row, which keeps the difference between 1 and 1n. */
  readonly keyRow: string;
  readonly accumulators: readonly Accumulator[];
  /** False as long as only bad records have had the key. */
  hasRows: boolean;
}

/** Group of a row, followed by the row's value for each field. */
type Prepared = [Group, ...unknown[]];

export function aggregateShuffle(step: AggregateStep): Shuffle {
  return { sender: (_side, emit) => new AggregateSender(step, emit), reduce: (reduction) => merge(step, reduction) };
}

class AggregateSender implements Sender<Prepared> {
  private readonly index = new GroupIndex((key) => this.newGroup(key));
  private readonly key: RowFunction;
  private readonly values: readonly RowFunction[];
  private bytes = 0;

  constructor(
    private readonly step: AggregateStep,
    private readonly emit: EmitText,
  ) {
    this.key = step.key ?? ONE_GROUP;
    this.values = step.fields.map(([, { value }]) => value ?? (() => 1));
  }

  get isFull(): boolean {
    return this.bytes >= GROUPS_BYTES_MAX;
  }

  prepare(row: unknown): Prepared {
    const { key, values } = this;
    const prepared = new Array<unknown>(1 + values.length);
    prepared[0] = this.index.of(key(row));
    for (let at = 0; at < values.length; at++) {
      const valueOf = values[at]!;
      const value = valueOf(row);
      if (!isOrdinary(value)) this.check(at, value);
      prepared[at + 1] = value;
    }
    return prepared as Prepared;
  }

  add(prepared: Prepared): void {
    const group = prepared[0];
    const { accumulators } = group;
    group.hasRows = true;
    for (let at = 0; at < accumulators.length; at++) {
      const value = prepared[at + 1];
      if (value !== null) accumulators[at]!.add(value);
    }
  }

  flush(): void {
    for (const { key, keyRow, accumulators, hasRows } of this.index.groups)
      if (hasRows) this.emit(key, `[${keyRow},${encodeRow(accumulators.map((each) => each.state()))}]`);
    this.index.clear();
    this.bytes = 0;
  }

  private check(at: number, value: unknown): void {
    const [name, { kind }] = this.step.fields[at]!;
    const problem = problemWith(kind, value);
    if (problem !== undefined) throw stepError(this.step, `${kind} for the field ${name} ${problem}`);
  }

  private newGroup(value: unknown): Group {
    const { step } = this;
    const [key, keyRow] = [keyIn(step, value), rowIn(step, value === 0 ? 0 : value)];
    this.bytes += GROUP_BYTES + 3 * keyRow.length + FIELD_BYTES * step.fields.length;
    return { key, keyRow, accumulators: accumulatorsOf(step), hasRows: false };
  }
}

function merge(step: AggregateStep, reduction: Reduction): void {
  const rowOf = rowMaker<readonly Accumulator[], unknown>([
    ...(step.key === undefined ? [] : [['key', 'at'] as const]),
    ...step.fields.map(([name], at) => [name, `values[${at}].result()`] as const),
  ]);
  eachGroup(reduction, (values, take) => {
    const accumulators = accumulatorsOf(step);
    let key: unknown;
    for (const value of values) {
      const [own, states] = decodeRow(value) as [unknown, unknown[]];
      key ??= own;
      for (let at = 0; at < states.length; at++) accumulators[at]!.merge(states[at]);
    }
    take(rowOf(accumulators, key));
  });
  // A total has one reduce task, and gives a row even for no rows.
  if (step.key === undefined && reduction.groups.keys === 0)
    reduction.produce(NO_SUBJECT, (take) => take(rowOf(accumulatorsOf(step), null)));
}

function accumulatorsOf({ fields }: AggregateStep): Accumulator[] {
  return fields.map(([, { kind }]) => accumulatorOf(kind));
}
