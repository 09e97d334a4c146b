import { type CoordinationSource, type Cut, OlderLeader } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { readChanges } from '../catalog/changes';
import { fromSegment, noteLeap, toSegment } from '../catalog/coordination-segments';
import { COORDINATION } from '../catalog/names';
import { changePage, writeSegment } from '../catalog/segment';
import { type BackupFolder, withPrefix } from '../files';
import type { Manifest } from '../manifest';
import type { FollowContext } from './options';

/** Asks the consensus leader for its changes, and writes them as segments. `SegmentWriter` says when. */
export class CoordinationWriter {
  /** End of the last segment; undefined until the leader has given a first cut. */
  private saved: Cut | undefined;
  /** Lowest timestamp of a full backup that the segments continue without a gap. */
  private unbrokenSinceTs: Timestamp = 0n;
  /** Full backup at the end of whose intact segments the next call continues. */
  private rewindTo: Manifest | undefined;
  private readonly folder: BackupFolder;

  constructor(
    private readonly context: FollowContext,
    private readonly source: CoordinationSource,
    private readonly catalog: Catalog,
    folder: BackupFolder,
  ) {
    this.folder = withPrefix(folder, COORDINATION);
  }

  /** Timestamp up to which the folder has the changes, as far as the last check shows. */
  get savedTs(): Timestamp | undefined {
    return this.rewindTo === undefined ? this.saved?.ts : undefined;
  }

  /** Reports whether the segments can continue a full backup. */
  continues({ cut, timestamp }: Manifest): boolean {
    return cut !== undefined && timestamp >= this.unbrokenSinceTs;
  }

  /** Continues the segments that follow a full backup. */
  resume(manifest: Manifest | undefined): void {
    if (manifest?.cut !== undefined) this.rewindTo = manifest;
  }

  /** Checks that the segments since a full backup exist. Lost changes are asked of the leader again. */
  async check({ manifest }: Full): Promise<void> {
    const { savedTs } = this;
    if (savedTs === undefined) return;
    const { throughTs } = await this.catalog.coordination.chain(manifest.timestamp, savedTs);
    if (throughTs >= savedTs || !this.continues(manifest)) return;
    this.rewindTo = manifest;
    this.context.report({ kind: 'rewound', afterTs: throughTs });
  }

  /**
   * Saves the changes up to a timestamp, or beyond it if they are a leap.
   * @param empty whether a span without changes needs a segment
   */
  async save(untilTs: Timestamp, empty: 'write' | 'skip'): Promise<void> {
    const { rewindTo } = this;
    if (rewindTo !== undefined) {
      this.saved = await this.endOfChain(rewindTo);
      if (this.rewindTo === rewindTo) this.rewindTo = undefined;
    }
    try {
      while (this.saved === undefined || this.saved.ts < untilTs) if (!(await this.saveNext(untilTs, empty))) return;
    } catch (error) {
      // The store's changes are saved during a rolling upgrade too.
      if (!(error instanceof OlderLeader)) throw error;
      this.context.report({ kind: 'interrupted', error });
    }
  }

  /** Reports whether the end of the segments has moved. */
  private async saveNext(untilTs: Timestamp, empty: 'write' | 'skip'): Promise<boolean> {
    const { saved } = this;
    const answer = await this.source.changes(saved, untilTs).catch((error: unknown) => {
      if (!(error instanceof SynodError) || error.kind !== 'expired') throw error;
    });
    if (saved === undefined || answer === undefined) {
      const { cut } = answer ?? (await this.source.changes(undefined, untilTs));
      this.saved = cut;
      this.unbrokenSinceTs = cut.ts;
      if (saved !== undefined) this.context.report({ kind: 'coordination-gap', afterTs: saved.ts });
      return true;
    }
    const { cut, changes } = answer;
    if (changes.length === 0 && empty === 'skip') return false;
    const span = { afterTs: saved.ts, throughTs: cut.ts };
    const isLeap = changes[0]?.change.kind === 'leap';
    if (isLeap) await noteLeap(this.folder, span);
    await writeSegment(this.folder, this.context.clusterId, span, [changePage(toSegment(changes, cut))]);
    this.saved = cut;
    if (isLeap) this.context.report({ kind: 'leap', ...span });
    return true;
  }

  private async endOfChain({ clusterId, timestamp, cut }: Manifest): Promise<Cut | undefined> {
    const { coordination } = this.catalog;
    let end = cut && { ts: timestamp, position: cut.position };
    const chain = await coordination.chain(timestamp);
    await readChanges(
      coordination,
      { ...chain, clusterId, untilTs: chain.throughTs, readsToEnd: true },
      (changes, ts) => {
        const last = changes.slice(-1).map(fromSegment)[0];
        if (last?.kind === 'position') end = { ts, position: last.position };
      },
    );
    return end;
  }
}
