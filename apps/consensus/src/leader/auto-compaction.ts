import type { Cancel, Clock, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { Revision } from '../state/requests';
import type { Retention } from './retention';

const REVISION_CHECK_US = 300_000_000;
const PERIODIC_CHECK_US_MAX = 3_600_000_000;
/** Number of times per compaction interval that the leader records the current revision. */
const SAMPLES_PER_CHECK = 10;

interface Sample {
  readonly atUs: number;
  readonly revision: Revision;
}

/**
 * Compacts the history automatically while this member leads.
 * Source: etcd, server/etcdserver/api/v3compactor (periodic.go, revision.go), with the same intervals.
 */
export class AutoCompaction implements BackgroundTask {
  private leads = false;
  private samples: Sample[] = [];
  private compacted: Revision = 0n;
  private dueAtUs: number;
  private cancel: Cancel | undefined;

  constructor(
    private readonly ports: { readonly clock: Clock; readonly timers: Timers },
    private readonly retention: Retention,
    private readonly host: {
      readonly revision: Revision;
      compact(revision: Revision, physical: boolean, caller: 'service'): Promise<unknown>;
    },
  ) {
    this.dueAtUs = ports.clock.monotonicUs() + this.checkUs;
    this.sampleLater();
  }

  lead(): void {
    this.leads = true;
  }

  resign(): void {
    this.leads = false;
  }

  stop(): void {
    this.cancel?.();
  }

  private get checkUs(): number {
    return this.retention.mode === 'revision'
      ? REVISION_CHECK_US
      : Math.min(this.retention.periodUs, PERIODIC_CHECK_US_MAX);
  }

  private sampleLater(): void {
    this.cancel = this.ports.timers.after(Math.ceil(this.checkUs / SAMPLES_PER_CHECK), () => void this.sample());
  }

  private async sample(): Promise<void> {
    const now = this.ports.clock.monotonicUs();
    if (this.retention.mode === 'periodic') this.samples.push({ atUs: now, revision: this.host.revision });
    if (now >= this.dueAtUs) {
      this.dueAtUs = now + this.checkUs;
      const revision = this.oldestToKeep(now);
      if (this.leads && revision > this.compacted) {
        this.compacted = revision;
        await this.host.compact(revision, false, 'service').catch(() => undefined);
      }
    }
    this.sampleLater();
  }

  /** Returns the oldest revision to keep; 0n if there is nothing to compact yet. Also removes old entries from `samples`. */
  private oldestToKeep(now: number): Revision {
    if (this.retention.mode === 'revision') return this.host.revision - BigInt(this.retention.revisions);
    const { periodUs } = this.retention;
    const ripe = this.samples.findLastIndex(({ atUs }) => atUs <= now - periodUs);
    const sample = this.samples[ripe];
    this.samples = this.samples.slice(Math.max(0, ripe));
    return sample?.revision ?? 0n;
  }
}
