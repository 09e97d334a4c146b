import type { Params } from '../api/context';
import type { CombineWith, ReducerName, ReduceWith, Value } from '../api/job';
import type { Results } from '../output/results';
import { reduceKeys } from '../programs/reduce-keys';
import type { Combiner } from '../shuffle/collector';
import { Sorter } from '../shuffle/sorter';
import type { Attempt } from '../attempt/attempt';
import type { Call } from './call';
import { strictText } from '../values/encoding';
import { shown } from '../values/shown';
import { ListOutbox, type PairReceiver, resultOutbox } from './outboxes';
import { Stage } from './stage';
import { KeyGroup } from './subjects';
import { ReadableOnce } from './values';
import { type ValueCodec, valueCodec } from './shuffled-values';

/** Size of the position of a pair among the pairs that a reducer has emitted. */
const POSITION_BYTES = 6;

type Reduce = ReduceWith<Params>;

/** Context of a user's reducer during one attempt. */
export interface ReduceRun {
  readonly sorter: Sorter;
  readonly results: Results;
  readonly attempt: Attempt;
}

/** Runs a reducer on every key. */
export function reduceAll(reduce: ReducerName | Reduce, context: ReduceRun): Promise<void> {
  const { sorter, results, attempt } = context;
  const run = typeof reduce === 'string' ? named(reduce, context) : guarded(reduce, valueCodec(attempt.settings));
  const reduceInto = async (receiver: PairReceiver): Promise<void> => {
    const stage = new Stage(attempt, resultOutbox(results, receiver));
    const groups = sorter.groups();
    await reduceKeys(groups, results, attempt, () => {
      const group = new KeyGroup('reduce', groups);
      if (stage.admits(group)) stage.settle(stage.call(group, run));
    });
    stage.finish();
  };
  // A function may emit any keys, but an output file must be sorted.
  return typeof reduce === 'function' && results.format !== 'store' ? sorted(reduceInto, context) : reduceInto(results);
}

type GroupFunction = (group: KeyGroup, call: Call) => unknown;

function named(reduce: ReducerName, { results: { table, collection }, attempt }: ReduceRun): GroupFunction {
  // Only a record tells a bigint from a number. In format 1, a worker of 0.5.0 may have dropped the type of some values.
  const keepsBigints = collection !== undefined && attempt.settings.valueFormat !== undefined;
  const resultOf = ({ groups }: KeyGroup): Value => {
    if (reduce === 'distinct') return [...groups.texts()];
    const result = groups.number();
    return keepsBigints && groups.cameFromBigint && Number.isSafeInteger(result) ? BigInt(result) : result;
  };
  if (table === undefined && collection === undefined) return (group, call) => call.emit(group.key, resultOf(group));
  const [key = 'key', value = 'value'] = collection?.fields ?? table?.columns?.map(({ name }) => name) ?? [];
  const run: GroupFunction = (group, call) =>
    call.emit(group.key, { [key]: strictText(group.key), [value]: resultOf(group) });
  if (collection === undefined) return run;
  return (group, call) => {
    try {
      run(group, call);
    } catch (error) {
      // The user has not written this record, and may not know its fields.
      const fields = `the reducer '${reduce}' fills only the fields ${shown(key)} and ${shown(value)}, which output.fields names`;
      throw error instanceof RangeError ? new RangeError(`${error.message}; ${fields}`) : error;
    }
  };
}

/** Wraps a user's `reduce` or `combine`, and throws on mistakes that would otherwise lose data silently. */
function guarded(reduce: Reduce, codec: ValueCodec): GroupFunction {
  return (group, call) => {
    const { stage, key } = group;
    const values = new ReadableOnce(group, call, codec);
    const returned: unknown = reduce(strictText(key), values, call.emit, call.count, call.attempt.context);
    // `condition && emit(…)` returns false, and the stage refuses a promise.
    if (call.pairCount > 0 || (returned ?? false) === false || returned instanceof Promise) return returned;
    throw new TypeError(`${stage} returned ${shown(returned)} and emitted nothing; call emit(key, result)`);
  };
}

/** Sorts the pairs that `produce` emits by their keys, and then adds them to the results. Pairs with the same key keep their order. */
async function sorted(
  produce: (receiver: PairReceiver) => Promise<void>,
  { results, attempt }: ReduceRun,
): Promise<void> {
  const progress = (): void => attempt.progress.report();
  const sorter = new Sorter({ fold: 'list', scratchPrefix: `${attempt.scratchPrefix}.results`, progress });
  let sortedBytes = 0;
  let emitted = 0;
  try {
    await produce({
      refusal: (key, value) => results.refusal(key, value),
      add(key, value) {
        results.checkSize((sortedBytes += key.length + value.length));
        // The sorter orders the values of a key by their bytes, so each value begins with its position.
        const numbered = Buffer.allocUnsafe(POSITION_BYTES + value.length);
        numbered.set(value, numbered.writeUIntBE(emitted++, 0, POSITION_BYTES));
        sorter.pairs.add(key, numbered);
        sorter.commit();
      },
    });
    const groups = sorter.groups();
    while (groups.nextKey()) {
      for (const value of groups.values()) results.add(groups.key, value.subarray(POSITION_BYTES));
      progress();
    }
  } finally {
    sorter.release();
  }
}

/** Wraps a user's `combine` function as the `Combiner` that the collector of map output calls. */
export function combinerOf(combine: CombineWith<Params>, attempt: Attempt): Combiner {
  let current: { readonly key: Buffer; readonly emit: Parameters<Combiner>[1] };
  const codec = valueCodec(attempt.settings);
  const outbox = new ListOutbox(codec.encode, {
    refusal: (key) =>
      key.equals(current.key) ? undefined : `combine must emit under the key it was given, not ${shown(String(key))}`,
    add: (_key, value) => current.emit(value),
  });
  const stage = new Stage(attempt, outbox);
  const run = guarded((key, values, emit, _count, context) => combine(key, values, emit, context), codec);
  return (groups, emit) => {
    current = { key: groups.key, emit };
    stage.settle(stage.call(new KeyGroup('combine', groups), run));
    attempt.progress.report();
  };
}
