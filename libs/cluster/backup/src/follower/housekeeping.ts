import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { CHANGES, ticksOf } from '../catalog/names';
import { SPAN_MAX } from '../catalog/segment';
import { UNFINISHED } from '../files';
import { FolderError } from './failures';
import { mergeSegments } from './merge';
import type { FollowContext } from './options';
import { oldestNeeded, prune, removeUnfinishedFulls } from './prune';
import { Removals } from './removals';

/** Name of no file. Removing it shows whether the keys may delete, before a merge writes a second copy of anything. */
const PROBE = `${CHANGES}probe${UNFINISHED}`;
/** Time after a denied removal in which no other is tried. */
const DENIAL_US = 3_600_000_000;

/** Work of a follower that removes files. Only `keepMs` needs the right to delete; without that right, the rest is left out. */
export class Housekeeping {
  /** Beginning of the recent segments that may still be merged. */
  private recentTs: Timestamp;
  /** Time before the recent segments that is not examined yet. An earlier release may have filled it with small segments. */
  private backlog: { fromTs: Timestamp; readonly beforeTs: Timestamp } | undefined;
  /** Full backup up to which the last round has pruned. */
  private oldest: Full | undefined;
  private mayDelete = false;
  private deniedUntilUs = -Infinity;

  /** @param recentTs timestamp of the latest full backup. A restore most likely needs the segments after it, so they go first. */
  constructor(
    private readonly context: FollowContext,
    private readonly catalog: Catalog,
    recentTs: Timestamp,
  ) {
    this.recentTs = recentTs - SPAN_MAX;
    if (this.recentTs > 0n) this.backlog = { fromTs: 0n, beforeTs: this.recentTs };
  }

  async prune(): Promise<void> {
    const { keepMs, client } = this.context;
    if (keepMs === undefined) return;
    await this.unlessDenied(async (removals) => {
      await this.probe();
      this.oldest = await oldestNeeded(this.catalog, (await client.timestamps.next()) - ticksOf(keepMs), this.oldest);
      if (this.oldest !== undefined) await prune(this.catalog.folder, removals, this.oldest);
    });
  }

  removeUnfinishedFulls(): Promise<void> {
    return this.unlessDenied((removals) => removeUnfinishedFulls(this.catalog, removals));
  }

  merge(savedTs: Timestamp): Promise<void> {
    const { catalog, backlog } = this;
    return this.unlessDenied(async (removals) => {
      await this.probe();
      const context = { ...this.context, catalog, removals };
      this.recentTs = await mergeSegments(context, this.recentTs, savedTs);
      if (backlog === undefined) return;
      const nextTs = await mergeSegments(context, backlog.fromTs, backlog.beforeTs);
      this.backlog = nextTs > backlog.fromTs ? { ...backlog, fromTs: nextTs } : undefined;
    });
  }

  private async probe(): Promise<void> {
    if (!this.mayDelete) await this.catalog.folder.remove(PROBE);
    this.mayDelete = true;
  }

  private async unlessDenied(work: (removals: Removals) => Promise<void>): Promise<void> {
    const { ports, keepMs } = this.context;
    if (ports.clock.monotonicUs() < this.deniedUntilUs) return;
    try {
      const removals = new Removals(this.catalog.folder);
      await work(removals);
      removals.finish();
    } catch (cause) {
      if (!(cause instanceof FolderError) || cause.kind !== 'permission-denied') throw cause;
      // Keys that pass the probe but fail here would repeat the same copies and checks in every round.
      if (this.mayDelete || keepMs === undefined) this.deniedUntilUs = ports.clock.monotonicUs() + DENIAL_US;
      this.mayDelete = false;
      if (keepMs !== undefined)
        throw new FolderError(cause.kind, `--keep needs the right to delete: ${cause.message}`, { cause });
    }
  }
}
