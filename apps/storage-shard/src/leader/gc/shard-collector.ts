import type { Clock, Probes } from '@synod/runtime';
import { type Drop, droppedRows, type VersionId } from '@synod/table-engine';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Leadership, Term } from '../leadership';
import type { ShardHostOptions } from '../options';
import type { WriteFlow } from '../pipeline/write-flow';
import type { Garbage } from '../../state/commands';
import type { ShardStateMachine } from '../../state/shard-state-machine';
import { SearchSchedule } from './search-schedule';
import { later, spanOf } from '../../state/rows/timestamps';

/** Number of written bytes that the garbage collector counts as one extra write. Large values thus trigger a collection sooner. */
const BYTES_PER_WRITE = 512;
/** Limit on the total size of the keys in one `collect` command. */
const COMMAND_BYTES = 512 << 10;
/**
 * Limit on the work of one `collect` command, and the work for each kind of version, in units of up to three microseconds. The commands
 * of all shards may be applied in one turn of the event loop, so they share the limit `node`.
 */
const WORK = { node: 16_384, command: 6_144, plain: 1, copy: 4, linked: 8, dropped: 2 };

/** Garbage collector that runs on a shard's leader. Deletions go through the replicated log, so all replicas keep exactly the same rows. */
export class ShardCollector {
  private schedule = new SearchSchedule();
  /**
   * Rows object that the shard had when `schedule` was created. If the shard now has a different rows object, a snapshot has been
   * installed.
   */
  private scheduledRows: object | undefined;
  /**
   * Value of `cutoverTs` at the last check. A change resets the schedule, because the cutover turns duplicate values into garbage, even in
   * a shard without writes.
   */
  private scheduledCutoverTs: Timestamp | undefined;
  private scheduledSafePoint: Timestamp = 0n;
  /** Timestamp below which all transaction records have been garbage-collected. */
  private collectedTs: Timestamp = 0n;
  private sessionExpiryTs: Timestamp = 0n;

  constructor(
    private readonly state: ShardStateMachine,
    private readonly leadership: Leadership,
    private readonly flow: WriteFlow,
    private readonly options: ShardHostOptions,
    private readonly ports: { readonly clock: Clock; readonly probes: Probes },
  ) {}

  /** Records the timestamp oracle's current time, which is used to expire idle sessions. */
  setClock(clockTs: Timestamp): void {
    this.sessionExpiryTs = later(this.sessionExpiryTs, clockTs - spanOf(this.options.sessionRetentionMs));
  }

  /**
   * Removes old sessions, transaction records and versions. Calls must not overlap.
   * @param urgent whether to search for old versions even if there have been only a few writes
   * @param runningCount returns the number of collectors that are running on this node
   * @throws {SynodError} if this replica loses its leadership
   */
  async collect(urgent: boolean, runningCount: () => number = () => 1): Promise<void> {
    const term = this.leadership.current();
    while ((this.state.sessions.oldestTs ?? this.sessionExpiryTs) < this.sessionExpiryTs) await this.remove(term, {});
    await this.collectRecords(term);
    if (this.isSearchDue(urgent)) await this.collectVersions(term, runningCount);
    await this.freeDrops(term, runningCount);
  }

  /** Removes the rows that the drops below the safe point hide, and then these drops. */
  private async freeDrops(term: Term, runningCount: () => number): Promise<void> {
    const { rows, memory, mayForgetDrops } = this.state;
    const { versions } = rows.keys;
    const ripe = versions.drops.all.filter(({ ts }) => ts <= rows.safePoint);
    if (ripe.length === 0 || !mayForgetDrops) return;
    const { replacements } = memory;
    // A dispute keeps its rows from their removal, and its settlement may write rows behind the search.
    const mayHaveLeftRows = (): boolean => memory.replacements !== replacements;
    let hasSearched = false;
    for (const drop of ripe) {
      for await (const hidden of droppedRows(versions, rows.store, drop, WORK.command / WORK.dropped)) {
        this.leadership.assertStill(term);
        if (hidden.length > 0 && !hasSearched) {
          // The older versions of a key must go first, or they would reappear once the key is written again.
          await this.collectVersions(term, runningCount);
          hasSearched = true;
        }
        if (mayHaveLeftRows()) return;
        await this.removeVersions(term, hidden, runningCount);
      }
    }
    this.leadership.assertStill(term);
    if (mayHaveLeftRows()) return;
    await this.leadership.propose({ kind: 'forget-drops', throughTs: (ripe.at(-1) as Drop).ts });
    this.ports.probes.sometimes('drop-freed');
  }

  private async collectRecords(term: Term): Promise<void> {
    const { horizon } = this.state.limits;
    if (horizon === this.collectedTs) return;
    for await (const txns of this.state.rows.endedTxns(this.collectedTs, horizon, this.options.collectRows)) {
      await this.remove(term, { txns });
      this.ports.probes.sometimes('records-collected');
    }
    this.leadership.assertStill(term);
    this.collectedTs = horizon;
  }

  private isSearchDue(urgent: boolean): boolean {
    const { rows, memory, highestTs, limits } = this.state;
    if (rows.safePoint === 0n) return false;
    if (rows !== this.scheduledRows || limits.cutoverTs !== this.scheduledCutoverTs)
      this.schedule = new SearchSchedule();
    if (rows.safePoint !== this.scheduledSafePoint)
      this.schedule.advance(rows.safePoint, highestTs, memory.versionsWritten + memory.bytesWritten / BYTES_PER_WRITE);
    this.scheduledRows = rows;
    this.scheduledCutoverTs = limits.cutoverTs;
    this.scheduledSafePoint = rows.safePoint;
    return this.schedule.isDue(this.ports.clock.monotonicUs(), urgent);
  }

  private async collectVersions(term: Term, runningCount: () => number): Promise<void> {
    // Old rows: in the layout of store versions 1 to 3, an overwrite relies on the copy in the history.
    const { keepsDuplicates } = this.state;
    let kept = 0;
    const versions: VersionId[] = [];
    for await (const { garbage, visited } of this.state.rows.oldVersions(this.options.collectRows)) {
      this.leadership.assertStill(term);
      const removable = keepsDuplicates ? garbage.filter(({ kind }) => kind !== 'copy') : garbage;
      kept += visited - removable.length;
      versions.push(...removable);
      // Each command waits for the log. To keep up, a command must remove more versions than a batch of writes can add.
      if (versions.length > this.options.collectRows || bytesOf(versions) >= COMMAND_BYTES)
        await this.removeVersions(term, versions.splice(0), runningCount);
    }
    await this.removeVersions(term, versions, runningCount);
    this.schedule.searched(this.ports.clock.monotonicUs(), this.state.highestTs, kept);
  }

  /** Removes versions in their order, with as many commands as their work needs. */
  private async removeVersions(term: Term, versions: VersionId[], runningCount: () => number): Promise<void> {
    while (versions.length > 0) {
      const workMax = Math.min(WORK.command, WORK.node / runningCount());
      let [work, bytes] = [0, 0];
      const count = versions.findIndex(
        ({ kind, key }) => (work += WORK[kind]) > workMax || (bytes += key.length) > COMMAND_BYTES,
      );
      await this.remove(term, { versions: versions.splice(0, count < 0 ? versions.length : count) });
    }
  }

  private remove(term: Term, { versions = [], txns = [] }: Partial<Garbage>): Promise<void> {
    const propose = async (): Promise<void> => {
      this.leadership.assertStill(term);
      await this.leadership.propose({ kind: 'collect', versions, txns, sessionExpiryTs: this.sessionExpiryTs });
      if (versions.length > 0) this.ports.probes.sometimes('versions-collected');
    };
    return new Promise((resolve, reject) =>
      this.flow.schedule(bytesOf(versions), () => propose().then(resolve, reject)),
    );
  }
}

function bytesOf(versions: readonly VersionId[]): number {
  return versions.reduce((sum, { key }) => sum + key.length, 0);
}
