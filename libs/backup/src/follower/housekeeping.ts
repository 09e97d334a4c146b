import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog, Full } from '../catalog/catalog';
import { CHANGES, COORDINATION, FULL, ticksOf } from '../catalog/names';
import { SPAN_MAX } from '../catalog/segment';
import { UNFINISHED } from '../files';
import { FolderError, RemovalDenied } from './failures';
import { mergeSegments } from './merge';
import type { FollowContext } from './options';
import { oldestNeeded, prune, removeUnfinishedFulls } from './prune';
import { Removals } from './removals';

/** Name of no file. Removing it shows whether the keys may delete, before a merge writes a second copy of anything. */
const PROBE = `${CHANGES}probe${UNFINISHED}`;
/** Longest pause of merging after a denied removal. The pause begins at one round, because expired keys are denied too. */
const DENIAL_US_MAX = 3_600_000_000;

/** Progress of merging in the segments of the store, or in those of the coordination service. */
interface MergedChain {
  readonly catalog: Catalog;
  readonly prefix: string;
  /** Beginning of the recent segments that may still be merged. */
  recentTs: Timestamp;
  /** Time before the recent segments that is not examined yet. An earlier release may have filled it with small segments. */
  backlog: { fromTs: Timestamp; readonly beforeTs: Timestamp } | undefined;
}

/** Work of a follower that removes files. Only `keepMs` needs the right to delete; without that right, the rest is left out. */
export class Housekeeping {
  private readonly chains: readonly MergedChain[];
  /** Full backup up to which the last round has pruned. */
  private oldest: Full | undefined;
  /** Number of rounds since a full backup became unreadable. */
  private unreadableRounds = 0;
  private mayDelete = false;
  private denial = { untilUs: -Infinity, pauseUs: 0 };

  /** @param recentTs timestamp of the latest full backup. A restore most likely needs the segments after it, so they go first. */
  constructor(
    private readonly context: FollowContext,
    private readonly catalog: Catalog,
    recentTs: Timestamp,
  ) {
    const beforeTs = recentTs - SPAN_MAX;
    const start = { recentTs: beforeTs, backlog: beforeTs > 0n ? { fromTs: 0n, beforeTs } : undefined };
    const ofCoordination = context.coordination
      ? [{ catalog: catalog.coordination, prefix: COORDINATION, ...start }]
      : [];
    this.chains = [{ catalog, prefix: '', ...start }, ...ofCoordination];
  }

  async prune(): Promise<void> {
    const { keepMs, client } = this.context;
    if (keepMs === undefined) return;
    this.retryUnreadableFulls();
    const cause = await this.removing(async (removals) => {
      await this.probe();
      this.oldest = await oldestNeeded(this.catalog, (await client.timestamps.next()) - ticksOf(keepMs), this.oldest);
      if (this.oldest !== undefined) await prune(this.catalog, removals, this.oldest);
    });
    if (cause !== undefined)
      throw new FolderError(cause.kind, `--keep needs the right to delete: ${cause.message}`, { cause });
  }

  async removeUnfinishedFulls(): Promise<void> {
    await this.removing((removals) => removeUnfinishedFulls(this.catalog, removals));
  }

  async merge(savedTs: Timestamp): Promise<void> {
    const { clock } = this.context.ports;
    if (clock.monotonicUs() < this.denial.untilUs) return;
    const error = await this.removing(async (removals) => {
      await this.probe();
      for (const chain of this.chains) await this.mergeChain(chain, removals, savedTs);
    });
    const longerUs = Math.min(DENIAL_US_MAX, Math.max(this.context.roundUs, 2 * this.denial.pauseUs));
    const pauseUs = error === undefined ? 0 : longerUs;
    this.denial = { untilUs: clock.monotonicUs() + pauseUs, pauseUs };
  }

  private async mergeChain(chain: MergedChain, all: Removals, savedTs: Timestamp): Promise<void> {
    const { catalog, prefix, backlog } = chain;
    const removals: Pick<Removals, 'remove'> = {
      remove: (files) => all.remove(files.map((file) => ({ ...file, name: prefix + file.name }))),
    };
    const context = { ...this.context, catalog, removals };
    chain.recentTs = (await mergeSegments(context, chain.recentTs, savedTs)).nextTs;
    if (backlog === undefined) return;
    const { nextTs, hasMore } = await mergeSegments(context, backlog.fromTs, backlog.beforeTs);
    chain.backlog = hasMore ? { ...backlog, fromTs: nextTs } : undefined;
  }

  /** Lets pruning read these backups again after 1, 2, 4 … rounds. One failed read would otherwise keep a volume full. */
  private retryUnreadableFulls(): void {
    const { damage } = this.catalog;
    const unreadable = [...damage].filter(([name, { kind }]) => name.startsWith(FULL) && kind !== 'corrupt');
    this.unreadableRounds = unreadable.length === 0 ? 0 : this.unreadableRounds + 1;
    if (Number.isInteger(Math.log2(this.unreadableRounds))) for (const [name] of unreadable) damage.delete(name);
  }

  private async probe(): Promise<void> {
    if (!this.mayDelete) await this.catalog.folder.remove(PROBE);
    this.mayDelete = true;
  }

  /** Runs a step. Returns the error of a denied removal, and throws any other. */
  private async removing(step: (removals: Removals) => Promise<void>): Promise<RemovalDenied | undefined> {
    const removals = new Removals(this.catalog.folder);
    try {
      await step(removals);
      removals.finish();
      return undefined;
    } catch (error) {
      if (!(error instanceof RemovalDenied)) throw error;
      this.mayDelete = false;
      return error;
    }
  }
}
