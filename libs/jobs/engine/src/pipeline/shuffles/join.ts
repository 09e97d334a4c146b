// A join sorts the right rows of each key before the left ones. The reduce task holds the right rows, and the left ones stream past.
// Source: Blanas et al., "A Comparison of Join Algorithms for Log Processing in MapReduce", SIGMOD 2010, §3.1.
// Differs from the paper: many right rows go to disk, and meet the left ones block by block, so no key is too popular.
import { badInput } from '../../attempt/failure';
import type { Progress } from '../../attempt/progress';
import { describeThrown } from '../../values/errors';
import type { JoinStep } from '../plan/steps';
import { encodeKey, keyType } from '../rows/keys';
import { decodeRow } from '../rows/row-json';
import type { Take } from '../rows/row-steps';
import { BLOCK_LENGTH, HeldRows } from './held-rows';
import { eachGroup, type EmitText, keyIn, type Reduction, rowIn, type Sender, type Shuffle } from './shuffle';

/** Character before a right row. It sorts before the first character of any row, so a left row needs no mark. */
const RIGHT = '!';
/** Key under which each map task lists the types of its keys. No key of a row is empty, and this one comes first in its reduce task. */
const TYPES_KEY = '';
const NULL_KEY = encodeKey(null);

/** Pair of a row, and the type of its key. */
type Prepared = { readonly key: string; readonly value: string; readonly type: string | undefined } | undefined;

export function joinShuffle(step: JoinStep): Shuffle {
  return { sender: (side, emit) => joinSender(step, side, emit), reduce: (reduction) => joinAll(step, reduction) };
}

function joinSender(step: JoinStep, side: number, emit: EmitText): Sender<Prepared> {
  const [keyOf, mark] = [step.keys[side]!, side === 0 ? '' : RIGHT];
  const keepsNulls = step.kind === 'leftJoin' && side === 0;
  const types = new Set<string>();
  return {
    prepare(row) {
      const value = keyOf(row);
      const key = keyIn(step, value);
      const type = keyType(value);
      if (type === undefined && !keepsNulls) return undefined;
      return { key: type === undefined ? NULL_KEY : key, value: mark + rowIn(step, row), type };
    },
    add(prepared) {
      if (prepared === undefined) return;
      const { key, value, type } = prepared;
      emit(key, value);
      if (type === undefined || types.has(type)) return;
      types.add(type);
      emit(TYPES_KEY, mark + type);
    },
  };
}

function joinAll(step: JoinStep, reduction: Reduction): void {
  const { groups, attempt } = reduction;
  const rights = new HeldRows(`${attempt.scratchPrefix}.join`);
  try {
    eachGroup(reduction, (values, take) => {
      if (groups.key.length === 0) return checkTypes(step, values);
      rights.clear();
      joinKey(step, values, rights, attempt.progress, take);
    });
  } finally {
    rights.clear();
  }
}

function joinKey(step: JoinStep, values: Iterable<string>, rights: HeldRows, progress: Progress, take: Take): void {
  // Each pair has rows of its own, so that a function that changes one cannot harm another pair.
  const pair = (left: string, block: readonly string[]): void => {
    for (const right of block) {
      take([decodeRow(left), decodeRow(right)]);
      progress.report();
    }
  };
  let lefts: string[] = [];
  let leftsLength = 0;
  const pairLefts = (): void => {
    for (const block of rights.blocks()) for (const left of lefts) pair(left, block);
    lefts = [];
    leftsLength = 0;
  };
  for (const value of values) {
    if (value.startsWith(RIGHT)) rights.add(value.slice(1));
    else if (rights.isEmpty && step.kind === 'join') return;
    else if (rights.isEmpty) take([decodeRow(value), null]);
    else if (!rights.isSpilled) pair(value, rights.lastBlock);
    else {
      lefts.push(value);
      if ((leftsLength += value.length) >= BLOCK_LENGTH) pairLefts();
    }
  }
  if (lefts.length > 0) pairLefts();
}

/** Fails the pipeline if both sides have keys, but of no common type. Such a join would match nothing, as when CSV meets numbers. */
function checkTypes({ kind, origin }: JoinStep, values: Iterable<string>): void {
  const all = [...new Set(values)];
  const left = all.filter((it) => !it.startsWith(RIGHT));
  const right = all.filter((it) => it.startsWith(RIGHT)).map((it) => it.slice(1));
  if (left.length === 0 || right.length === 0 || left.some((type) => right.includes(type))) return;
  const { source } = describeThrown(origin);
  throw badInput(
    `${kind} can match nothing: its left keys have the type ${left.join(' or ')}, and its right keys ${right.join(' or ')}; convert one side, or give its columns types in read${source === undefined ? '' : ` (${source})`}`,
  );
}
