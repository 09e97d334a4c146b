import type { FileSystem } from '@synod/files';
import type { Counters } from '@synod/mapreduce';
import { Namespace } from '@synod/messages';
import type { JobContext } from '../api/context';
import { Lookups } from './lookups';
import type { ExecutorPorts } from './ports';
import type { Checkpoint, LeftAlone } from './result-sink';
import type { JobSettings } from '../settings/settings';
import { describeThrown } from '../values/errors';
import { AttemptError, badInput, type BadRecord, badRecord, type Place } from './failure';
import type { Finished, Order, SplitOrder } from './orders';
import { PlaceFile } from './place-file';
import { Progress } from './progress';
import { StrayWork } from './stray-work';

/** Time for which a task waits for the last work of an asynchronous `map`, unless the job sets `limits.recordSeconds`. */
const PATIENCE_SECONDS = 60;

/** State of one running attempt that all its stages share: counters, skipped records and progress. */
export class Attempt {
  readonly settings: JobSettings;
  readonly scratchPrefix: string;
  readonly progress: Progress;
  /** Name of the input that a map attempt reads; empty unless the job has named inputs. */
  readonly source: string;
  /** Input of a map attempt. */
  readonly split: SplitOrder | undefined;
  readonly lookups: Lookups;
  /** Files of the job, within its folders. */
  readonly fileSystem: FileSystem;
  readonly strayWork = new StrayWork();
  /** First sign of work that a user's function has not awaited. */
  lateFault: AttemptError | undefined = undefined;
  /** Ids of the records and keys that made earlier attempts crash or hang. */
  readonly skipList: ReadonlySet<string>;
  /** File that identifies the current record, for diagnosing a crash. Present only in careful mode, which runs one record at a time. */
  readonly placeFile: PlaceFile | undefined;
  /** Counters of the engine. */
  readonly counters = {
    'map-input-bytes': 0,
    'map-input-records': 0,
    'map-input-batches': 0,
    'map-output-pairs': 0,
    'map-written-pairs': 0,
    'map-written-bytes': 0,
    spills: 0,
    'shuffle-bytes': 0,
    'reduce-input-pairs': 0,
    'reduce-groups': 0,
    'output-lines': 0,
    'output-bytes': 0,
    'skipped-title-lines': 0,
    'keys-left-alone': 0,
  };
  readonly userCounters = new Map<string, number>();
  /**
   * Whether this attempt's output can be compared with another attempt's output. False if even a deterministic map could produce a
   * different output, as when `mapBatch` was called with smaller batches.
   */
  comparable = true;
  private hasFinished = false;
  private readonly skipped: BadRecord[] = [];
  private leftAlone: readonly BadRecord[] | undefined;

  constructor(
    order: Order,
    ports: Pick<ExecutorPorts, 'report' | 'store' | 'pulse' | 'fileSystem'>,
    readonly context: JobContext = { params: {}, sideFiles: {} },
  ) {
    const { report, store, pulse } = ports;
    this.settings = order.settings;
    this.scratchPrefix = order.scratchPrefix;
    this.progress = new Progress(report, pulse);
    const { source = '', lookupTs, split } = order.kind === 'map' ? order : {};
    this.source = source;
    this.split = split;
    this.fileSystem = ports.fileSystem;
    this.lookups = new Lookups(store, lookupTs, this, Namespace.of(this.settings.namespace).keys);
    this.skipList = new Set(order.skip);
    this.placeFile = order.placeFile === undefined ? undefined : new PlaceFile(order.placeFile);
  }

  /**
   * Applies the job's error policy to a record on which user code threw.
   * @throws {AttemptError} unless the record may be skipped
   */
  skipOrFail(record: BadRecord): void {
    const { skippedMax } = this.settings;
    if (skippedMax === 0) throw new AttemptError(record);
    if (this.skipped.length + this.skipList.size >= skippedMax) {
      const message = `more than ${skippedMax} records failed, which is the job's maxSkipped; ${record.message}`;
      throw new AttemptError({ ...record, kind: 'input', message });
    }
    this.skipped.push(record);
  }

  /**
   * Fails the job for work that a function has left running. The task must not be repeated, because it would resume after the record.
   * Throws only if the attempt has succeeded already: an error in a stray callback kills the executor, and that does repeat a task.
   */
  refuseLate(place: Place, mistake: string): void {
    if (this.lateFault !== undefined) return;
    const { source } = describeThrown(new Error(mistake));
    this.lateFault = new AttemptError({ ...badRecord({ ...place, id: '' }, mistake, source), kind: 'input' });
    if (this.hasFinished) throw this.lateFault;
  }

  /** Waits until the user's functions can emit no more. Fails the job if one has left work running. */
  async endUserCode(): Promise<void> {
    const { asynchronous, limits } = this.settings;
    const mayAwait = asynchronous && this.split !== undefined;
    const patienceMs = mayAwait ? 1_000 * (limits.recordSeconds ?? PATIENCE_SECONDS) : undefined;
    const work = await this.strayWork.drain(patienceMs, () => {
      if (this.lateFault !== undefined) throw this.lateFault;
      this.progress.report();
    });
    this.strayWork.close();
    if (this.lateFault !== undefined) throw this.lateFault;
    if (work === undefined) return;
    const name = this.split === undefined ? 'reduce' : 'map';
    throw badInput(
      `${name} has left ${work} running after its last call; an await is missing: await all work in an \`async map\`, and end or unref() what cannot emit`,
    );
  }

  checkpoint(cursor: string): Checkpoint {
    return { cursor, counters: this.allCounters(), skipped: [...this.skipped] };
  }

  /** Adopts the counters and skipped records of an earlier attempt of the same task. */
  resume({ counters, skipped }: Checkpoint): void {
    for (const [name, value] of Object.entries(counters)) {
      if (name in this.counters) Object.assign(this.counters, { [name]: value });
      else this.userCounters.set(name, value);
    }
    this.skipped.push(...skipped);
  }

  leaveAlone({ count, keys }: LeftAlone, stage: Order['kind']): void {
    this.counters['keys-left-alone'] = count;
    const { text: prefix } = Namespace.of(this.settings.namespace).keys;
    const own = keys.map((key) => (key.startsWith(prefix) ? key.slice(prefix.length) : key));
    this.leftAlone = own.map((key) => ({
      kind: 'user',
      message: `left the key ${JSON.stringify(key)} alone, because it changed after the job's snapshot`,
      place: { id: '', stage, document: key, offset: 0, preview: '' },
    }));
  }

  finished(): Finished {
    if (this.lateFault !== undefined) throw this.lateFault;
    this.hasFinished = true;
    const { skipped, leftAlone } = this;
    return { kind: 'finished', counters: this.allCounters(), skipped, ...(leftAlone && { leftAlone }) };
  }

  private allCounters(): Counters {
    const used = Object.entries(this.counters).filter(([, value]) => value > 0);
    return Object.fromEntries([...used, ...this.userCounters]);
  }
}
