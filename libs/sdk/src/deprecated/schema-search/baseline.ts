import { isPlain } from '@synod/records';
import type { RecordSchema } from '../../api/collections';
import { partnersOf } from '../../schema/elements';
import { type Inverse, INVERSES, type Sample } from './inverses';
import {
  type Assignment,
  childOf,
  groupsOf,
  idOf,
  isContainer,
  isSame,
  leavesOf,
  type Path,
  stepsOf,
  textOf,
  valueAt,
} from '../../schema/paths';
import { pathOf, type Trial, trial, unknownFieldsOf } from '../../schema/validation';

/** Input from which a schema makes a stored record again, as far as one was found. Both maps go by `idOf`. */
export interface Baseline {
  /** Inputs that differ from their stored values. */
  readonly inputs: ReadonlyMap<string, Assignment>;
  /** Outputs that differ from the stored values, such as the hash of a hash; undefined for a field that the schema leaves out. */
  readonly misses: ReadonlyMap<string, Assignment>;
}

interface Candidate extends Baseline, Trial {
  /** Paths of the issues, or else of the outputs that another input may mend. */
  readonly faults: ReadonlyMap<string, Path>;
}

/** Number of runs of the schema after which a search ends. */
const TRIALS_MAX = 100;

/** Looks for a baseline. Tries each inverse on the values that the schema refuses or changes, and keeps those that help. */
export class BaselineSearch {
  /** Results of the schema, by the inputs that were tried. */
  private readonly trials = new Map<string, Trial>();
  private readonly samples = new Map<string, Sample[]>();

  /** @param isStored reports whether a value of the record is an output of the schema, and not a new input */
  constructor(
    private readonly schema: RecordSchema,
    private readonly record: unknown,
    private readonly isStored: (path: Path) => boolean,
  ) {}

  /** Returns the schema's refusal if there is no baseline. */
  async run(): Promise<Baseline | Trial> {
    let best = await this.candidate(new Map());
    for (let step = 0; step < TRIALS_MAX; step++) {
      const next = await this.improve(best);
      if (next === undefined) break;
      best = next;
    }
    if (best.issues !== undefined) return { issues: best.issues, ...(best.thrown && { thrown: best.thrown }) };
    // An input that is accepted, but gives another value, would hide that the stored value breaks a rule.
    const { inputs, misses } = best;
    const proven = new Map([...inputs].filter(([id, [, input]]) => input === undefined || !isWithin(misses, id)));
    if (proven.size === inputs.size) return best;
    const checked = await this.candidate(proven);
    return checked.issues === undefined ? checked : { issues: checked.issues };
  }

  private async improve(from: Candidate): Promise<Candidate | undefined> {
    if (this.trials.size >= TRIALS_MAX) return undefined;
    const unknown = [...(from.issues ?? [])].flatMap(unknownFieldsOf).filter(this.isStored);
    const omissions = unknown.filter((path) => !from.inputs.has(idOf(path))).map((path) => [path, undefined] as const);
    if (omissions.length > 0) return this.extend(from, omissions);
    for (const paths of this.suspects(from)) {
      for (const inverse of INVERSES) {
        if (this.trials.size >= TRIALS_MAX) return undefined;
        const better = await this.tryInverse(from, paths, inverse);
        if (better !== undefined) return better;
      }
    }
    return undefined;
  }

  /** Yields sets of values to change together. The issue of a union, or of a rule over several fields, does not name the value at fault. */
  private *suspects({ faults, issues }: Candidate): Generator<Path[]> {
    const named = [...faults.values()].filter((path) => valueAt(this.record, path) !== undefined);
    yield named;
    // No other value makes up for a missing field.
    if (named.length < faults.size) return;
    const leavesAt = (path: Path): Path[] => leavesOf(valueAt(this.record, path), path).map(([leaf]) => leaf);
    const containers = named.filter((path) => path.length > 0 && isContainer(valueAt(this.record, path)));
    const all = issues === undefined ? named : leavesAt([]);
    if (issues !== undefined) yield* [containers.flatMap(leavesAt), all];
    const byField = groupsOf(all, (path) => idOf(path.filter((step) => typeof step === 'string')));
    if (byField.size > 1) yield* byField.values();
  }

  private async tryInverse(from: Candidate, paths: readonly Path[], inverse: Inverse): Promise<Candidate | undefined> {
    const changes = paths.flatMap((path): Assignment[] => {
      const [stored, miss] = [valueAt(this.record, path), from.misses.get(idOf(path))];
      const [, input] = from.inputs.get(idOf(path)) ?? [path, stored];
      if (path.length === 0 || input === undefined || !this.isStored(path)) return [];
      const proposed = inverse(stored, miss && { input, output: miss[1] }, this.samples.get(idOf(path)) ?? []);
      return proposed === undefined || isSame(proposed, input) ? [] : [[path, proposed]];
    });
    if (changes.length === 0) return undefined;
    let next = await this.extend(from, changes);
    for (const [path, input] of changes) {
      const [id, miss] = [idOf(path), next.misses.get(idOf(path))];
      if (miss !== undefined) this.samples.set(id, [...(this.samples.get(id) ?? []), { input, output: miss[1] }]);
    }
    const helpful = changes.filter(([path]) => !next.faults.has(idOf(path)));
    const isAccepted = from.issues !== undefined && next.issues === undefined;
    if (!isAccepted && helpful.length > 0 && helpful.length < changes.length) next = await this.extend(from, helpful);
    return isBetter(next, from, changes) ? next : undefined;
  }

  private extend(from: Candidate, changes: readonly Assignment[]): Promise<Candidate> {
    const inputs = new Map(from.inputs);
    for (const [path, input] of changes) {
      if (isSame(input, valueAt(this.record, path))) inputs.delete(idOf(path));
      else inputs.set(idOf(path), [path, input]);
    }
    return this.candidate(inputs);
  }

  private async candidate(inputs: Baseline['inputs']): Promise<Candidate> {
    const name = [...inputs].map(([id, [, input]]) => id + textOf(input)).join();
    const result = this.trials.get(name) ?? (await trial(this.schema, this.record, inputs.values()));
    this.trials.set(name, result);
    const misses = result.issues ? [] : missesOf(this.record, result.value, []).filter(([path]) => this.isStored(path));
    const faults = result.issues
      ? Array.from(result.issues, pathOf)
      : misses.filter(([, output]) => output !== undefined).map(([path]) => path);
    return {
      ...result,
      inputs,
      misses: new Map(misses.map((miss) => [idOf(miss[0]), miss])),
      faults: new Map(faults.map((path) => [idOf(path), path])),
    };
  }
}

function isBetter(next: Candidate, from: Candidate, changes: readonly Assignment[]): boolean {
  if (from.issues === undefined) return next.issues === undefined && next.faults.size < from.faults.size;
  if (next.issues === undefined) return true;
  // A schema checks a rule over several fields only after the fields, so one issue may give way to another. But an issue at a value that
  // this step has changed is no progress.
  const isOwn = (id: string): boolean => next.inputs.get(id) !== from.inputs.get(id);
  const around = changes.flatMap(([path]) => path.map((_, at) => idOf(path.slice(0, at + 1))));
  const mends = around.some((id) => from.faults.has(id) && !next.faults.has(id));
  if (next.thrown !== undefined || [...next.faults.keys()].some(isOwn)) return false;
  return mends || next.faults.size < from.faults.size;
}

/** Reports whether there is a miss at a path, or below it. */
function isWithin(misses: Baseline['misses'], id: string): boolean {
  const prefix = `${id.slice(0, -1)},`;
  return misses.has(id) || [...misses].some(([other, [, output]]) => output !== undefined && other.startsWith(prefix));
}

/** Returns the outputs that differ from stored values. An array whose length or order differs is a miss itself. */
function missesOf(stored: unknown, output: unknown, path: Path): Assignment[] {
  if (isSame(stored, output)) return [];
  if (isPlain(stored) && isPlain(output))
    return stepsOf(stored).flatMap((step) => missesOf(stored[step], childOf(output, step), [...path, step]));
  if (!Array.isArray(stored) || !Array.isArray(output)) return [[path, output]];
  const inPlace = stored.flatMap((item, at) => missesOf(item, output[at], [...path, at]));
  const partners = partnersOf(stored, output);
  const moved = partners.flatMap((partner, at) =>
    partner ? missesOf(stored[at], output[partner.at], [...path, at]) : [],
  );
  // Converted values may equal those of other elements by chance, so another order must explain more than that.
  const isReordered =
    partners.every((partner) => partner?.isGuess === false) &&
    moved.length < inPlace.length &&
    (moved.length === 0 || stored.every((item) => stepsOf(item).length > 1));
  return isReordered || stored.length !== output.length ? [[path, output], ...moved] : inPlace;
}
