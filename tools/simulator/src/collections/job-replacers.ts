import { DEFAULT_SETTINGS } from '@synod/engine';
import { recordsPrefix } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { World } from '@synod/simulation';
import type { AcceptedJob } from '../../../../apps/mapreduce-master/src/job';
import { removeOldRows } from '../../../../apps/mapreduce-master/src/store/old-rows';
import { closeOutput, openOutput } from '../../../../apps/mapreduce-master/src/store/output-gate';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { Broken } from '../broken';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

const RANKING = 'ranking';
const DECLARATION = { key: ['id'], indexes: { byRank: { fields: ['rank'], unique: true } } };
const IDS = Array.from({ length: 12 }, (_, id) => id);
/** Number of keys that a master holds at a time. It is small, so that a walk has several shares. */
const HELD_KEYS_MAX = 4;
const JOB = {
  input: { kind: 'files', glob: '/in' },
  output: { kind: 'store', prefix: Buffer.from(recordsPrefix(RANKING)).toString('base64') },
  settings: { ...DEFAULT_SETTINGS, replace: true, outputCollection: { collection: RANKING } },
} as AcceptedJob;

type Phase = 'opening' | 'writing' | 'removing' | 'closing' | 'checking';

/**
 * Jobs that replace one collection, one after the other. Each ranks other records, so unique values change their owner. A step that fails is
 * repeated, as by the next attempt or the next master. A deposed master walks through the output too.
 */
export class JobReplacers implements Workload<Application> {
  readonly name = 'job-replacers';
  readonly clients = 2;
  private round = 0;
  private phase: Phase = 'opening';
  /** Ids of the present job's results, by their rank. */
  private results = IDS;
  private attemptCount = 0;

  constructor(private readonly world: World) {}

  async prepare({ synod }: Application): Promise<void> {
    await synod.collection(RANKING, DECLARATION);
  }

  async step(app: Application, client: number): Promise<void> {
    try {
      if (client === 0) await this.advance(app);
      else if (this.phase === 'removing' || this.phase === 'closing') await this.removeOldRows(app);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'invalid-argument' || error.kind === 'corrupt') throw error;
    }
  }

  async finish(app: Application): Promise<void> {
    const { round } = this;
    while (this.round === round) await this.advance(app);
    const [problem] = (await (await app.synod.collection(RANKING)).check()).problems;
    if (problem !== undefined) throw new Broken('invariant', 'index-equals-records', problem);
  }

  check(): [] {
    return [];
  }

  private get job(): string {
    return `ranking${this.round}`;
  }

  private async advance(app: Application): Promise<void> {
    const { store } = app.synod;
    const steps: Record<Phase, readonly [work: () => Promise<void>, next: Phase]> = {
      opening: [() => openOutput(store, this.job, () => Promise.resolve()), 'writing'],
      writing: [() => this.write(app), 'removing'],
      removing: [() => this.removeOldRows(app), 'closing'],
      closing: [() => closeOutput(store, this.job), 'checking'],
      checking: [() => this.checkAndBeginNext(app), 'opening'],
    };
    const [work, next] = steps[this.phase];
    await work();
    this.phase = next;
  }

  private async write({ synod }: Application): Promise<void> {
    const clock = { monotonicUs: (): number => this.world.now };
    const attempt = `${this.job}-m00000.1.${++this.attemptCount}`;
    const sink = await CollectionSink.open(synod.store, clock, attempt, { collection: RANKING, replace: true });
    for (let rank = Number(sink.resumed?.cursor ?? 0); rank < this.results.length; rank++) {
      sink.add(Buffer.alloc(0), Buffer.from(JSON.stringify({ id: this.results[rank], rank, round: this.round })));
      const checkpoint = { cursor: String(rank + 1), counters: {}, skipped: [] };
      const endsBatch = rank % 4 === 3 || rank === this.results.length - 1;
      await (endsBatch ? sink.finish(checkpoint) : sink.save(checkpoint));
    }
  }

  private removeOldRows({ synod }: Application): Promise<void> {
    return removeOldRows(synod.store, this.job, JOB, HELD_KEYS_MAX);
  }

  private async checkAndBeginNext({ synod, random }: Application): Promise<void> {
    const records = await (await synod.collection(RANKING)).find({}, { index: 'byRank' }).toArray();
    const [found, wanted] = [records, this.results.map((id, rank) => ({ id, rank, round: this.round }))].map((it) =>
      JSON.stringify(it),
    );
    if (found !== wanted) throw new Broken('history', 'replace-leaves-only-results', `${found} instead of ${wanted}`);
    const left = [...IDS];
    this.results = Array.from(
      { length: random.below(IDS.length) },
      () => left.splice(random.below(left.length), 1)[0]!,
    );
    this.round++;
  }
}
