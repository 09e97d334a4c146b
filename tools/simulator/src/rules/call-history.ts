// Judges the calls against the replayed commits, in both directions:
//   cascade-is-exact   each change of a commit belongs to a call whose whole effect, by the model, lies in that commit
//   outcome-is-true    an acknowledged call has such a commit, or had nothing to change; a bulk change has one for each of its records
//   refusal-is-true    the model gives the same refusal in a state that was current during the call
import { isDeepStrictEqual } from 'node:util';
import type { SynodError } from '@synod/runtime';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Outcome } from '../sdk/application';
import { type Changes, effectOf, obstaclesOf, type State, type Work, type Write } from './model';
import type { Commit } from './rule-replay';
import { CHECKS, nameOf, REFERENCES } from './tracker';

interface Call {
  /** Value of the field `by` in the records that it writes. */
  readonly name: string;
  /** Absent for a declaration. */
  readonly work: Work | undefined;
  /** State of the bulk change of which the work is one record. A `partial` one may have ended before that record. */
  readonly bulk?: 'whole' | 'partial';
  readonly startUs: number;
  /** Position of the last commit that the replay had at the start. */
  readonly replayed: number;
  readonly endUs: number;
  readonly outcome: Outcome<unknown>;
}

const REFUSALS: readonly unknown[] = [
  'check-failed',
  'parent-missing',
  'record-referenced',
  'record-exists',
  'record-not-found',
  'rule-broken',
];

/** Returns an error in the words of the model; undefined if it says nothing about the records. */
export function refusalOf({ details: { reason, rule } }: SynodError): string | undefined {
  return REFUSALS.includes(reason) ? [reason, rule].join(' ').trim() : undefined;
}

export class CallHistory {
  private readonly calls = new Map<string, Call>();

  constructor(
    private readonly world: World,
    private readonly commits: readonly Commit[],
  ) {}

  async record<T>(name: string, work: Work | undefined, run: () => Promise<Outcome<T>>): Promise<Outcome<T>> {
    const [startUs, replayed] = [this.world.now, this.commits.length - 1];
    const outcome = await run();
    this.calls.set(name, { name, work, startUs, replayed, endUs: this.world.now, outcome });
    return outcome;
  }

  /**
   * Records a bulk change as one call for each record. The change of a record is atomic, and must be exact by itself.
   * @param writes changes that do not depend on each other, by the name of each
   */
  async recordEach<T>(writes: ReadonlyMap<string, Write>, run: () => Promise<Outcome<T>>): Promise<Outcome<T>> {
    const [startUs, replayed] = [this.world.now, this.commits.length - 1];
    const ended = await run();
    // The records before a refused one stay changed.
    const isPartial = ended.kind === 'no' && refusalOf(ended.error) !== undefined;
    const outcome: Outcome<unknown> = isPartial ? { kind: 'yes', value: undefined } : ended;
    const bulk = isPartial ? 'partial' : 'whole';
    for (const [name, write] of writes) {
      const work = { way: 'alone', writes: [write] } as const;
      this.calls.set(name, { name, work, bulk, startUs, replayed, endUs: this.world.now, outcome });
    }
    return ended;
  }

  check(): void {
    const unexplained = this.commits.map(({ changes }) => new Map(changes));
    const landmarks = this.landmarks();
    const lost: Call[] = [];
    for (const call of this.calls.values()) {
      const [first, last] = this.windowOf(call, landmarks);
      const states = this.commits.slice(first, last + 1);
      const { work, outcome } = call;
      if (outcome.kind === 'no') checkRefusal(call, outcome.error, states);
      if (outcome.kind === 'no' || work === undefined) continue;
      let hasCommit = false;
      for (let at = first + 1; at <= last; at++) {
        const changes = this.effectIn(at, work);
        for (const name of changes.keys()) unexplained[at]?.delete(name);
        if (changes.size > 0) this.noteCascade(work, changes);
        hasCommit ||= changes.size > 0;
      }
      if (outcome.kind !== 'yes' || hasCommit || call.bulk === 'partial') continue;
      const isExcused = call.bulk === 'whole' ? mayBeMissing : changesNothing;
      if (!states.some((state) => isExcused(state, work))) lost.push(call);
    }
    for (const [at, changes] of unexplained.entries()) this.checkExpired(at, changes);
    if (lost[0] !== undefined) throw new Broken('history', 'outcome-is-true', `no commit fits ${textOf(lost[0])}`);
  }

  /** Returns the changes of a call if all of them lie in a commit. Writes across shards share their commits. */
  private effectIn(at: number, work: Work): Changes {
    const commit = this.commits[at] as Commit;
    const isNear = work.writes.some(({ table, items }) =>
      items.some((item) => commit.changes.has(nameOf(table, item))),
    );
    // A transaction may delete a parent and insert it again, and then changes only the children.
    if (!isNear && work.writes.length === 1) return new Map();
    const { changes } = effectOf(this.commits[at - 1] as Commit, work);
    const isPart = [...changes].every(
      ([name, item]) => commit.changes.has(name) && isDeepStrictEqual(commit.changes.get(name), item),
    );
    return isPart ? changes : new Map();
  }

  /** Checks that the changes which no call explains are those of deadlines. */
  private checkExpired(at: number, changes: Changes): void {
    for (const [name, item] of changes) {
      if (item === undefined && this.commits[at - 1]?.items.get(name)?.['expires'] === true) continue;
      const { ts, changes: all } = this.commits[at] as Commit;
      const problem = `no call explains ${name} in the commit at ${ts}: ${JSON.stringify([...all].slice(0, 12))}`;
      throw new Broken('history', 'cascade-is-exact', problem);
    }
  }

  /** Returns the commits whose calls are known by name, in their order. */
  private landmarks(): Map<Call, number> {
    const landmarks = new Map<Call, number>();
    for (const [at, { changes }] of this.commits.entries()) {
      for (const item of changes.values()) {
        const call = this.calls.get(item?.['by'] as string);
        if (call !== undefined) landmarks.getOrInsert(call, at);
      }
    }
    return landmarks;
  }

  /** Returns the positions of the first and the last state that may have been current during a call. */
  private windowOf({ startUs, endUs, replayed, outcome }: Call, landmarks: Map<Call, number>): [number, number] {
    let [first, last] = [replayed, this.commits.length - 1];
    for (const [other, at] of landmarks) {
      if (other.outcome.kind === 'yes' && other.endUs < startUs) first = Math.max(first, at);
      if (outcome.kind !== 'unknown' && other.startUs > endUs) last = Math.min(last, at - 1);
    }
    return [first, last];
  }

  private noteCascade({ writes }: Work, changes: Changes): void {
    if (writes.length > 1 || writes[0]?.kind !== 'delete') return;
    const { probes } = this.world;
    const deleted = [...changes.values()].filter((item) => item === undefined).length;
    if (deleted > 1) probes.sometimes('cascade-deleted');
    if (deleted > 500) probes.sometimes('cascade-had-pages');
    if (deleted < changes.size) probes.sometimes('cascade-set-null');
  }
}

function changesNothing(state: State, work: Work): boolean {
  const { refusals, changes } = effectOf(state, work);
  return refusals.length + changes.size === 0;
}

/** A bulk change must reach each record that exists during the whole call. An expired record is hidden before its deletion commits. */
function mayBeMissing({ items }: State, { writes }: Work): boolean {
  const [{ table, items: given }] = writes as [Write];
  const item = items.get(nameOf(table, given[0]));
  return item === undefined || item['expires'] === true;
}

function checkRefusal(call: Call, error: SynodError, states: readonly Commit[]): void {
  const refusal = refusalOf(error);
  if (refusal === undefined || states.some((state) => refusalsAt(state, call.work).includes(refusal))) return;
  const times = `from ${states[0]?.ts} to ${states.at(-1)?.ts}`;
  throw new Broken('history', 'refusal-is-true', `${textOf(call)} was refused wrongly, ${times}: ${error.message}`);
}

function refusalsAt(state: State, work: Work | undefined): readonly string[] {
  if (work !== undefined) return effectOf(state, work).refusals;
  const broken = [...CHECKS, ...REFERENCES].filter((rule) => obstaclesOf(state.items, rule).length > 0);
  return broken.map(({ name }) => `rule-broken ${name}`);
}

function textOf({ name, work, startUs }: Call): string {
  return `the call ${name} at ${startUs} us (${JSON.stringify(work ?? 'a declaration').slice(0, 1_000)})`;
}
