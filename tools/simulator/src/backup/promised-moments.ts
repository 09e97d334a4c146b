import {
  Catalog,
  CoordinationGap,
  type BackupFolder,
  type FollowEvent,
  openMoment,
  type RestoreRest,
  Scratch,
  storeOnlySpans,
  verifyFollowed,
  wholeCoverage,
} from '@synod/backup';
import { MemoryDisk } from '@synod/backup/testing';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import { type CoordinationSample, linesOf } from './coordination-samples';
import { type Sample, textsOf } from './store-samples';

/** Moments that the followers have promised by their events, and the checks of a folder against them. */
export class PromisedMoments {
  currentTs = 0n;
  /** Moment that was current at the first power cut. */
  resumedTs: bigint | undefined;
  /** Spans that the followers have not promised: the time before the first full backup, and the gaps that they reported. */
  private readonly excused: { readonly afterTs: bigint; beforeTs?: bigint }[] = [{ afterTs: 0n }];
  /** Spans in which the followers have promised the store alone. */
  private readonly storeOnly: { readonly afterTs: bigint; beforeTs?: bigint }[] = [];

  constructor(private readonly world: World) {}

  note(event: FollowEvent): void {
    if (event.kind === 'rewound') this.world.probes.sometimes('follower-rewound');
    if (event.kind === 'gap') {
      this.world.probes.sometimes('follower-met-gap');
      this.excused.push({ afterTs: event.afterTs });
    }
    if (event.kind === 'coordination-gap') {
      this.world.probes.sometimes('follower-met-compaction');
      this.storeOnly.push({ afterTs: event.afterTs });
    }
    if (event.kind === 'leap') this.world.probes.sometimes('follower-leapt');
    if (event.kind !== 'current') return;
    this.currentTs = event.ts;
    for (const span of [...this.excused, ...this.storeOnly]) span.beforeTs ??= event.ts;
  }

  /** Withdraws the promise for all moments before a timestamp. */
  excuseBefore(beforeTs: bigint): void {
    this.excused.push({ afterTs: 0n, beforeTs });
  }

  /**
   * Compares each sampled moment of a folder with the store. A follower may merge meanwhile.
   * @param harmed the only file that may be bad
   * @returns the number of moments that the folder has
   */
  async check(folder: BackupFolder, samples: readonly Sample[], harmed?: string): Promise<number> {
    const catalog = new Catalog(folder, () => this.currentTs);
    await verifyFollowed(catalog);
    for (const { file, message } of catalog.damage.values())
      if (file !== harmed) throw new Broken('history', 'followed-folder-is-intact', message);
    let restoredCount = 0;
    for (const sample of samples) if (await this.checkMoment(folder, sample)) restoredCount++;
    return restoredCount;
  }

  /** Compares each sampled moment of the coordination service. A refusal needs a reported gap, or a span that `status` shows. */
  async checkCoordination(folder: BackupFolder, samples: readonly CoordinationSample[]): Promise<void> {
    for (const { ts, lines } of samples) {
      const catalog = new Catalog(folder, () => ts);
      let restored: string[] | undefined;
      const rest: RestoreRest = async (manifest, full, coordination) => {
        const moment = await coordination();
        restored = moment ? await linesOf(moment, full, manifest) : [];
        return undefined;
      };
      const moment = await openMoment(catalog, { atTs: ts, scratch: new Scratch(new MemoryDisk()), rest }).catch(
        (error: unknown) => {
          if (!(error instanceof CoordinationGap)) throw error;
        },
      );
      if (moment === undefined) await this.checkRefusal(catalog, ts);
      else if (restored?.join() !== lines.join())
        throw new Broken('history', 'moment-equals-coordination', `at ${ts}: ${restored?.join()}; not ${lines.join()}`);
    }
  }

  private async checkRefusal(catalog: Catalog, ts: bigint): Promise<void> {
    if ([...this.excused, ...this.storeOnly].some(({ afterTs, beforeTs = ts + 1n }) => afterTs < ts && ts < beforeTs))
      return;
    const spans = await storeOnlySpans(catalog, (await wholeCoverage(catalog)).windows);
    // A leap has an end, at which the follower goes on.
    if (!spans.some(({ afterTs, throughTs }) => afterTs < ts && ts <= throughTs && throughTs < this.currentTs))
      throw new Broken('history', 'gaps-are-reported', `the folder lacks the coordination service at ${ts}`);
    this.world.probes.sometimes('moment-in-leap-refused');
  }

  /** Returns false if the folder may lack the moment, and does. */
  private async checkMoment(folder: BackupFolder, { ts, rows }: Sample): Promise<boolean> {
    const { probes } = this.world;
    const catalog = new Catalog(folder, () => ts);
    const moment = await openMoment(catalog, { atTs: ts, scratch: new Scratch(new MemoryDisk()) });
    if (moment === undefined) {
      const span = this.excused.findLast(({ afterTs, beforeTs = ts + 1n }) => afterTs < ts && ts < beforeTs);
      if (span === undefined) throw new Broken('history', 'gaps-are-reported', `the folder lacks the moment ${ts}`);
      if (span.afterTs > 0n) probes.sometimes('moment-in-gap-refused');
      return false;
    }
    const restored: string[] = [];
    for await (const page of moment.pages()) restored.push(...textsOf(page.rows));
    const [missing, extra] = [without(rows, restored), without(restored, rows)];
    if (missing.length + extra.length > 0 || restored.length !== rows.length)
      throw new Broken('history', 'moment-equals-store', `at ${ts}: missing ${missing.join()}; extra ${extra.join()}`);
    if (ts > (this.resumedTs ?? ts)) probes.sometimes('moment-after-resume-restored');
    if (catalog.damage.size > 0) probes.sometimes('bad-file-avoided');
    return true;
  }
}

function without(all: readonly string[], others: readonly string[]): string[] {
  const known = new Set(others);
  return all.filter((row) => !known.has(row));
}
