import { isDate } from 'node:util/types';
import { FieldError } from '@synod/records';
import type { RecordSchema } from '../../api/collections';
import type { Baseline } from './baseline';
import type { Difference } from './differences';
import { type Assignment, idOf, isSame, leavesOf, type Path, valueAt } from '../../schema/paths';
import { erasure } from '../../schema/update';
import { pathOf, type Trial, trial } from '../../schema/validation';

/** Knowledge about one update. Paths are those of the caller's record. */
export interface Facts extends Pick<Baseline, 'misses'> {
  readonly schema: RecordSchema;
  /** Recovered inputs with the caller's changes. */
  readonly input: unknown;
  readonly isUntouched: (path: Path) => boolean;
  /** Whether the caller has replaced a value whose old input is unknown. An output may then equal its baseline and still be new. */
  readonly hasNewSources: boolean;
  /** Wall times between which the schema has run. */
  readonly startMs: number;
  readonly endMs: number;
}

/** Difference at a value that the baseline has not reproduced. */
interface Miss extends Difference {
  readonly path: Path;
  /** Output without the update. */
  readonly before: unknown;
}

/**
 * Reason why the schema does not reproduce an untouched value.
 * - `one-way`: it changes the value at each run, as a hash does
 * - `generated`: it draws the value, as a salt
 * - `outdated`: it computes the value from other fields, or has got a new rule since the record was written
 */
type Cause = 'one-way' | 'generated' | 'outdated';

/** Value that no schema accepts for a field that it knows. */
const UNFIT = Symbol('unfit');
/** Name of a field that no schema knows. */
const STRANGE = '\0unknown';

const VARIATIONS: readonly ((leaf: unknown) => unknown)[] = [
  (leaf) => (typeof leaf === 'string' ? `a${leaf}` : typeof leaf === 'number' ? leaf + 1 : leaf),
  (leaf) => (typeof leaf === 'string' ? leaf.slice(0, 1) : typeof leaf === 'boolean' ? !leaf : leaf),
];

/** Decides which untouched values replace the schema's output. Runs the schema again only for a question that the update raises. */
export class Restoration {
  /** Stored fields that the schema leaves out, with or without the update. */
  private readonly omitted: Miss[] = [];
  /** Untouched values whose input is unknown. */
  private readonly lost: Miss[] = [];
  /** Arrays that the caller has changed, and that the schema rearranges even without that. */
  private readonly rearranged: Miss[] = [];
  /** Defaults, derived fields, and outputs for the caller's changes. */
  private readonly computed: Difference[] = [];
  private repeated: Promise<Trial> | undefined;
  private fedBack: Promise<Trial> | undefined;

  constructor(
    private readonly facts: Facts,
    differences: readonly Difference[],
  ) {
    for (const difference of differences) {
      const { path, given, output } = difference;
      const found = path && facts.misses.get(idOf(path));
      const miss = found && { ...difference, path, before: found[1] };
      if (isFromClock(output, facts)) continue;
      if (miss === undefined || (output === undefined) !== (miss.before === undefined)) this.computed.push(difference);
      else if (output === undefined) this.omitted.push(miss);
      else if (facts.isUntouched(miss.path)) this.lost.push(miss);
      else if (Array.isArray(given)) this.rearranged.push(miss);
      else this.computed.push(difference);
    }
  }

  /**
   * Returns the stored values to keep, under their paths in the output.
   * @throws {FieldError} if the right value of a field cannot be known
   */
  async values(): Promise<Assignment[]> {
    const kept = [...(await this.unknownFields()), ...(await this.lostValues())];
    await this.checkComputed();
    const unsure = kept.find(({ isGuess }) => isGuess);
    if (unsure === undefined) return kept.map(({ outputPath, given }) => [outputPath, given]);
    const problem = 'must stay as it is, but the schema leaves nothing by which to recognize its array element';
    throw new FieldError(unsure.path.join('.'), `${problem}: write the whole input with put`);
  }

  /** Returns the omitted fields that belong to another release. */
  private async unknownFields(): Promise<Miss[]> {
    const { schema, input, isUntouched } = this.facts;
    const removed = await removedOnPurpose(schema, input, this.omitted);
    const unknown = this.omitted.filter((miss) => !removed.includes(miss));
    const changed = unknown.find(({ path }) => !isUntouched(path));
    if (changed === undefined) return unknown;
    throw erasure(changed.path);
  }

  private async lostValues(): Promise<Miss[]> {
    const { hasNewSources } = this.facts;
    // Rules compare amounts and times, and would have checked a wrong one.
    for (const miss of this.lost.filter(
      ({ given }) => typeof given === 'number' || typeof given === 'bigint' || isDate(given),
    ))
      if (!(await this.isSettled(miss)) && !(await this.isRandom(miss))) throw unknowable(miss, [miss]);
    const isUnaffected = ({ output, before }: Miss): boolean => isSame(output, before);
    if (!hasNewSources && this.lost.every(isUnaffected)) return this.lost;
    const causes = await this.causes();
    const oneWay = this.lost.filter((miss) => causes.get(miss) === 'one-way');
    const kept: Miss[] = [];
    for (const [miss, cause] of causes) {
      if (cause === 'one-way') {
        if (!isUnaffected(miss) && !(await this.isRandom(miss))) throw unknowable(miss, oneWay);
        kept.push(miss);
      } else if (isUnaffected(miss) && !(hasNewSources && (await this.followsChange(miss)))) kept.push(miss);
      // Without a one-way value, the schema has had all its input, and so its output is right.
      else if (oneWay.length === 0) continue;
      // A salt stays with its hash.
      else if (cause === 'generated' && !hasNewSources) kept.push(miss);
      else throw unknowable(miss, oneWay);
    }
    return kept;
  }

  private async causes(): Promise<Map<Miss, Cause>> {
    const causes = new Map<Miss, Cause>();
    for (const miss of this.lost) {
      if (await this.isRandom(miss)) causes.set(miss, (await this.isGenerated(miss)) ? 'generated' : 'one-way');
      else causes.set(miss, (await this.isSettled(miss)) ? 'outdated' : 'one-way');
    }
    return causes;
  }

  /** Refuses an output that depends on a lost input, and an array that each run would rearrange anew. */
  private async checkComputed(): Promise<void> {
    for (const difference of [...this.rearranged, ...(this.lost.length === 0 ? [] : this.computed)])
      if (!(await this.isSettled(difference)) && !(await this.isRandom(difference)))
        throw unknowable(difference, [...this.lost, ...this.rearranged]);
  }

  /** Reports whether an output depends on the caller's changes, where the baseline cannot tell. */
  private async followsChange(miss: Miss): Promise<boolean> {
    const { schema, input, isUntouched } = this.facts;
    const changed = leavesOf(input).filter(([path]) => !isUntouched(path));
    for (const vary of VARIATIONS) {
      const { value, issues } = await trial(
        schema,
        input,
        changed.map(([path, leaf]) => [path, vary(leaf)]),
      );
      if (issues === undefined && !isSame(valueAt(value, miss.outputPath), miss.output)) return true;
    }
    // An output that needs its own stored value is not derived.
    const { value } = await trial(schema, input, [[miss.path, undefined]]);
    if (!isSame(valueAt(value, miss.outputPath), miss.output)) return false;
    const problem = 'would be replaced by the schema, perhaps not because of this update';
    throw new FieldError(miss.path.join('.'), `${problem}: set it or remove it in the update`);
  }

  private async isRandom({ outputPath, output }: Difference): Promise<boolean> {
    const { value } = await (this.repeated ??= trial(this.facts.schema, this.facts.input));
    return !isSame(valueAt(value, outputPath), output);
  }

  /** Reports whether an output stays the same if the values without a known input pass the schema once more. */
  private async isSettled({ outputPath, output }: Difference): Promise<boolean> {
    const { schema, input } = this.facts;
    this.fedBack ??= trial(
      schema,
      input,
      [...this.lost, ...this.rearranged]
        .filter(({ path }) => valueAt(input, path) !== undefined)
        .map((miss) => [miss.path, miss.output]),
    );
    return isSame(valueAt((await this.fedBack).value, outputPath), output);
  }

  /** Reports whether the schema draws a random value without looking at the stored one. */
  private async isGenerated(miss: Miss): Promise<boolean> {
    const { schema, input } = this.facts;
    const hasOutputFor = async (value: unknown): Promise<boolean> =>
      valueAt((await trial(schema, input, [[miss.path, value]])).value, miss.outputPath) != null;
    if (valueAt(input, miss.path) === undefined) return true;
    if (typeof miss.path.at(-1) === 'number' || !(await hasOutputFor(undefined))) return false;
    // The object has neither a text nor JSON, so a transform that reads it fails.
    if (await hasOutputFor({ toString: 0n })) return true;
    // The field is optional. The schema may draw a new value, or hash the given one or a default.
    throw unknowable(miss, [miss]);
  }
}

/** Returns the omitted fields that the schema removes on purpose: it checks such a field, or keeps all others. */
export async function removedOnPurpose<Field extends Pick<Miss, 'path' | 'outputPath'>>(
  schema: RecordSchema,
  input: unknown,
  omitted: readonly Field[],
): Promise<Field[]> {
  const offered = omitted.filter(({ path }) => valueAt(input, path) !== undefined);
  if (offered.length === 0) return [];
  const changes = offered.flatMap(({ path }): Assignment[] => [
    [path, UNFIT],
    [path.with(-1, STRANGE), true],
  ]);
  const { value, issues = [] } = await trial(schema, input, changes);
  const checked = new Set(Array.from(issues, (issue) => idOf(pathOf(issue))));
  return offered.filter(
    ({ path, outputPath }) => checked.has(idOf(path)) || valueAt(value, outputPath.with(-1, STRANGE)) === true,
  );
}

/** Reports whether the schema has read a value from the clock, as for a field `updatedAt`. */
function isFromClock(value: unknown, { startMs, endMs }: Facts): boolean {
  const time = typeof value === 'string' ? Date.parse(value) : isDate(value) ? value.getTime() : value;
  const isSince = (unitMs: number): boolean =>
    typeof time === 'number' && Math.floor(startMs / unitMs) <= time && time <= Math.ceil(endMs / unitMs);
  return isSince(1) || isSince(1_000);
}

function unknowable({ outputPath }: Difference, sources: readonly Miss[]): FieldError {
  const names = sources.slice(0, 5).map(({ path }) => JSON.stringify(path.join('.')));
  const problem = `cannot be computed, because only the schema's output for ${names.join(', ')} is stored`;
  return new FieldError(outputPath.join('.'), `${problem}: pass the input with the update, or use put`);
}
