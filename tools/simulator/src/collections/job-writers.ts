import { SynodError } from '@synod/runtime';
import type { Collection } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { closeOutput, openOutput } from '../../../../apps/mapreduce-master/src/store/output-gate';
import { CollectionSink } from '../../../../apps/mapreduce-worker/src/store/collection-sink';
import { Broken } from '../broken';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';
import { readAsJob } from './job-reads';

const JOB = 'report';
const LINES = 'lines';
const DECLARATION = { key: ['id'], indexes: { byCode: { fields: ['code'], unique: true } } };
const WITH_TAGS = { key: ['id'], indexes: { byTag: ['tags'] } };
/** Number of records that an earlier job has left. */
const STALE_COUNT = 8;

/**
 * Attempts of one task, which take it from each other, stall and die while they write a collection. The application edits the latest results,
 * and builds and drops an index. A result that is written twice undoes an edit.
 */
export class JobWriters implements Workload<Application> {
  readonly name = 'job-writers';
  readonly clients = 4;
  private readonly edited = new Set<number>();
  private attemptCount = 0;
  /** Number of results whose write was acknowledged. */
  private writtenCount = 0;
  /** Version of the last declaration. Each is higher, so that it brings the dropped indexes back. */
  private version = 0;

  constructor(private readonly world: World) {}

  async prepare({ synod }: Application): Promise<void> {
    const lines: Collection = await synod.collection(LINES, DECLARATION).then(() => synod.collection(LINES));
    for (let id = 0; id < STALE_COUNT; id++) await lines.insert({ id, code: -1 - id, tags: ['stale'] });
    await openOutput(synod.store, JOB, () => Promise.resolve());
  }

  async step(app: Application, client: number): Promise<void> {
    try {
      if (client < 2) await this.attempt(app);
      else if (client === 2) await this.edit(app);
      else await this.rebuild(app);
    } catch (error) {
      if (!(error instanceof SynodError) || error.kind === 'invalid-argument' || error.kind === 'corrupt') throw error;
      if (client < 2 && error.kind === 'failed-precondition') this.world.probes.sometimes('late-attempt-refused');
    }
  }

  async finish(app: Application): Promise<void> {
    const count = Number((await this.open(app)).resumed?.cursor ?? 0);
    await closeOutput(app.synod.store, JOB);
    const lines = await app.synod.collection(LINES);
    const results = (await lines.find({}).toArray()).filter(({ id, code }) => id === code);
    const undone = [...this.edited].find((id) => results[id]?.['isEdited'] !== true);
    if (undone !== undefined)
      throw new Broken('history', 'results-are-written-once', `the edit of ${undone} is undone`);
    if (count < this.writtenCount || results.length !== count || results.some(({ id }, at) => id !== at))
      throw new Broken('history', 'results-are-written-once', `${results.length} results at the checkpoint ${count}`);
    const [problem] = (await lines.check()).problems;
    if (problem !== undefined) throw new Broken('invariant', 'index-equals-records', problem);
  }

  check(): [] {
    return [];
  }

  private open({ synod }: Application): Promise<CollectionSink> {
    const clock = { monotonicUs: (): number => this.world.now };
    return CollectionSink.open(synod.store, clock, `${JOB}-m00000.1.${++this.attemptCount}`, { collection: LINES });
  }

  private async attempt(app: Application): Promise<void> {
    const { random } = app;
    const sink = await this.open(app);
    for (let id = Number(sink.resumed?.cursor ?? 0); random.below(12) > 0; id++) {
      sink.add(Buffer.alloc(0), Buffer.from(JSON.stringify({ id, code: id, tags: [id % 3, 'new'] })));
      const checkpoint = { cursor: String(id + 1), counters: {}, skipped: [] };
      if (random.below(3) > 0) await sink.save(checkpoint);
      else {
        await sink.finish(checkpoint);
        this.writtenCount = Math.max(this.writtenCount, id + 1);
        await app.sleep(1 + random.below(1_500_000));
      }
    }
  }

  private async edit({ synod }: Application): Promise<void> {
    const id = this.writtenCount - 1;
    if (id < 0 || this.edited.has(id)) return;
    await (await synod.collection(LINES)).update({ id }, { isEdited: true, tags: ['edited'] });
    this.edited.add(id);
  }

  private async rebuild(app: Application): Promise<void> {
    await app.sleep(1 + app.random.below(4_000_000));
    const lines = await app.synod.collection(LINES, { ...WITH_TAGS, version: ++this.version });
    await this.read(app);
    if (app.random.below(2) === 0) await lines.dropIndex('byTag');
  }

  /** Reads the results as the input of another job. Their ids have no gaps in any snapshot. */
  private async read({ synod: { store } }: Application): Promise<void> {
    const { writtenCount } = this;
    const condition = '{"$anyOf":[{"tags":{"$gte":1}},{"code":{"$gte":0}}]}';
    const readTs = await store.timestamps.next();
    const splits = await readAsJob(store, { collection: LINES, condition, readTs, splitBytes: 1_000 });
    const ids = splits.flat().map(({ id }) => Number(id));
    if (ids.length < writtenCount || ids.toSorted((a, b) => a - b).some((id, at) => id !== at))
      throw new Broken('history', 'query-equals-records', `at ${readTs}, a job read ${ids.join()}`);
  }
}
