// A pipeline is a graph of steps. Each call of a method of `Rows` adds one.
import { createHash } from 'node:crypto';
import type { InputColumnType, KeyPart } from '../../api/pipeline';
import type { JobDescription } from '../../settings/definition';
import type { JobSettings } from '../../settings/settings';
import type { StepId } from '../../settings/stages';
import { encodeKey } from '../rows/keys';

/** Function of the user that gets a row. */
export type RowFunction = (row: unknown) => unknown;

interface StepOf<Kind> {
  readonly kind: Kind;
  readonly id: StepId;
  /** Steps whose rows this step takes. They have lower ids, so the graph has no cycle. */
  readonly from: readonly Step[];
  /** Error whose stack leads to the call that added the step. */
  readonly origin: Error;
  /** Origins of the calls of `groupBy` on this step's rows that no step has followed. */
  readonly unusedGroups: Set<Error>;
}

export interface ReadStep extends StepOf<'read'> {
  /** Collection, prefix or paths, as the user wrote them. */
  readonly name: string;
  readonly place: NonNullable<JobDescription['input']>;
  readonly reading: Partial<JobSettings>;
  /** Form of a row: the parsed record, its text, or a key of the store with its parsed or plain value. */
  readonly row: 'data' | 'line' | 'entry' | 'text entry';
  readonly types: Readonly<Record<string, InputColumnType>> | undefined;
  /** Types of some columns, which the next step converts. The rows keep their other columns. */
  readonly someTypes?: ReadStep['types'];
}

/** Step that takes one row at a time, and so runs inside the task that has the row. */
export interface RowStep extends StepOf<'map' | 'filter' | 'flatMap'> {
  readonly run: RowFunction;
  /** Types of the columns that `typed` converts. That step is a map which changes nothing else. */
  readonly types?: ReadStep['types'];
}

export interface AggregateField {
  readonly kind: 'count' | 'sum' | 'avg' | 'min' | 'max';
  readonly value: RowFunction | undefined;
}

export interface AggregateStep extends StepOf<'aggregate'> {
  /** Absent if all rows form one group. */
  readonly key: RowFunction | undefined;
  readonly fields: readonly (readonly [name: string, field: AggregateField])[];
}

export interface TopStep extends StepOf<'top'> {
  /** Absent if all rows form one group. */
  readonly key: RowFunction | undefined;
  readonly count: number;
  readonly by: RowFunction;
}

export interface SortedStep extends StepOf<'sorted'> {
  readonly key: RowFunction;
  readonly by: RowFunction;
  readonly process: (rows: Iterable<unknown>, key: unknown) => unknown;
}

export interface JoinStep extends StepOf<'join' | 'leftJoin'> {
  readonly keys: readonly [left: RowFunction, right: RowFunction];
}

export interface SqlStep extends StepOf<'sql'> {
  /** Name of the table for each of `from`. */
  readonly tables: readonly string[];
  readonly query: string;
  readonly values: Readonly<Record<string, KeyPart>>;
  /** Whether the first row of the result is an array of its column names. */
  readonly startsWithHeader: boolean;
}

export interface WriteStep extends StepOf<'write'> {
  /** Folder, collection or prefix, as the user wrote it. */
  readonly name: string;
  readonly place: NonNullable<JobDescription['output']>;
  readonly writing: Partial<JobSettings>;
}

/** Step that needs rows from many tasks together, and so has a stage of its own. */
export type ShuffleStep = AggregateStep | TopStep | SortedStep | JoinStep | SqlStep | StepOf<'distinct'>;

export type Step = ReadStep | RowStep | ShuffleStep | WriteStep | StepOf<'union'>;

export function isRowStep(step: Step): step is RowStep {
  return step.kind === 'map' || step.kind === 'filter' || step.kind === 'flatMap';
}

export function isShuffle(step: Step): step is ShuffleStep {
  return !isRowStep(step) && step.kind !== 'read' && step.kind !== 'union' && step.kind !== 'write';
}

/** Returns the number of uses of each step that leads to an output. */
export function usesOf(steps: readonly Step[]): ReadonlyMap<Step, number> {
  const uses = new Map<Step, number>();
  for (const step of steps.toReversed()) {
    if (step.kind !== 'write' && !uses.has(step)) continue;
    for (const from of step.from) uses.set(from, (uses.get(from) ?? 0) + 1);
  }
  return uses;
}

/**
 * Returns a hash of the steps, their connections, and the values in them that are no functions. Leaves out paths, which may rightly depend on
 * the machine.
 */
export function graphHash(steps: readonly Step[]): string {
  const valuesOf = (step: Step): unknown[] => {
    if (step.kind === 'read') return step.reading.condition === undefined ? [] : [step.reading.condition];
    if (step.kind === 'sql') return [step.query, ...Object.values(step.values).map(encodeKey)];
    return step.kind === 'top' ? [step.count] : [];
  };
  const shape = steps.map((step) => [step.kind, step.from.map(({ id }) => id), ...valuesOf(step)]);
  return createHash('sha256').update(JSON.stringify(shape)).digest('base64url').slice(0, 16);
}

/** Returns the error for a wrong result of a step's function. The function has returned, so the error takes the step's place in the source. */
export function stepError({ kind, origin }: Pick<StepOf<string>, 'kind' | 'origin'>, problem: string): TypeError {
  return Object.assign(new TypeError(`in ${kind}, ${problem}`), { stack: origin.stack });
}
