// A shuffle brings rows with equal keys together. Map tasks turn rows into pairs of text, and reduce tasks get them sorted by their bytes.
import type { Groups } from '@synod/kernel';
import type { Attempt } from '../../attempt/attempt';
import type { Place } from '../../attempt/failure';
import type { ColumnType } from '../../cells/column-types';
import type { Subject } from '../../user/call';
import { KeyGroup } from '../../user/subjects';
import { type ReadStep, type RowFunction, type Step, stepError } from '../plan/steps';
import { decodeKey, encodeKey } from '../rows/keys';
import { encodeRow } from '../rows/row-json';
import type { Take } from '../rows/row-steps';

export type EmitText = (key: string, value: string) => void;

/** One kind of shuffle. An object serves one attempt. */
export interface Shuffle {
  /** @param side index of the rows among the inputs of the step */
  sender(side: number, emit: EmitText): Sender;
  /**
   * Returns the pairs that stand for the whole split of a map attempt, or undefined if its rows must be read. Called only for an input
   * that goes into the shuffle without any step between.
   */
  splitPairs?(
    side: number,
    read: ReadStep,
    attempt: Attempt,
  ): Promise<readonly (readonly [string, string])[] | undefined>;
  reduce(reduction: Reduction): void | Promise<void>;
}

/** Part of a shuffle that runs in a map task. It takes a row in two phases, so that a bad record leaves no trace. */
export interface Sender<Prepared = unknown> {
  /** Calls the user's functions and checks their results, without any effect on the pairs. */
  prepare(row: unknown): Prepared;
  /** Emits a prepared row, or keeps it for `flush`. */
  add(prepared: Prepared): void;
  /** True if the sender keeps so much that `flush` must follow. It must not depend on time or memory use, because attempts are compared. */
  readonly isFull?: boolean;
  /** Emits all that the sender has kept. */
  flush?(): void;
}

/** Input and output of a reduce attempt. */
export interface Reduction {
  readonly groups: Groups;
  readonly attempt: Attempt;
  /** Runs `work` as one call of user code. Its rows go to the later steps of the stage, and its errors are blamed on `subject`. */
  readonly produce: (subject: Subject, work: (take: Take) => void) => void;
  /** Tells the output the columns of the rows, before the first row. A query knows them even if it has no rows. */
  readonly announce?: (columns: readonly { readonly name: string; readonly type: ColumnType }[]) => void;
}

/** Separator between a sort key and its row. The text of a row never has this character. */
const BEFORE_ROW = '\0';
const PREVIEW_CHARACTERS = 80;

/** Subject of the work that follows the last record or key. */
export const NO_SUBJECT: Subject = {
  id: '',
  place: () => ({ id: '', stage: 'reduce', document: '', offset: 0, preview: '' }),
};

/**
 * Calls `work` with the values of each key.
 * @param shownKey returns a key in the form for messages
 */
export function eachGroup(
  { groups, attempt, produce }: Reduction,
  work: (values: IterableIterator<string>, take: Take) => void,
  shownKey = keyText,
): void {
  const run = (take: Take): void => work(groups.texts(), take);
  while (groups.nextKey()) {
    attempt.progress.report();
    produce(new RowGroup(groups, shownKey), run);
  }
}

class RowGroup extends KeyGroup {
  constructor(
    groups: Groups,
    private readonly shownKey: (encoded: string) => string,
  ) {
    super('reduce', groups);
  }

  override place(): Place {
    return {
      ...super.place(),
      preview: this.shownKey(this.key.toString())
        .slice(0, PREVIEW_CHARACTERS)
        .replace(/\p{Surrogate}$/u, ''),
    };
  }
}

function keyText(encoded: string): string {
  const text = (part: unknown): string => {
    if (Array.isArray(part)) return `[${part.map(text).join(', ')}]`;
    return part instanceof Date ? part.toISOString() : String(part);
  };
  return encoded === '' ? '' : text(decodeKey(encoded));
}

/** Encodes a result of a step's function, and blames the step for a wrong one. */
export function keyIn(step: Step, key: unknown): string {
  try {
    return encodeKey(key);
  } catch (error) {
    throw stepError(step, (error as Error).message);
  }
}

/** Encodes a row that enters a step, and blames the step for a value that cannot travel. */
export function rowIn(step: Step, row: unknown): string {
  try {
    return encodeRow(row);
  } catch (error) {
    throw stepError(step, (error as Error).message);
  }
}

/** Returns a value by which the shuffle sorts a row: by its key, and then by its text, so that no order depends on the tasks. */
export function sortable(sortKey: string, row: string): string {
  return sortKey + BEFORE_ROW + row;
}

export function rowOfSortable(value: string): string {
  return value.slice(value.lastIndexOf(BEFORE_ROW) + 1);
}

/** Returns a sender that emits one pair for each row. */
export function pairSender(
  emit: EmitText,
  pairOf: (row: unknown) => readonly [string, string],
): Sender<readonly [string, string]> {
  return { prepare: pairOf, add: (pair) => emit(pair[0], pair[1]) };
}

/** Key function of a step whose rows all form one group. */
export const ONE_GROUP: RowFunction = () => null;
