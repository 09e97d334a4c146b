// The leader of each shard keeps the shard's part of every quota current:
//
//   1. count     each applied write adds to the changed bytes of its namespace
//   2. measure   a part is estimated again once enough has changed, so the error of all parts together stays near a hundredth of the quota
//   3. publish   the estimate goes to the cluster's metadata, where every storage node adds up the parts
//
// Nothing happens while a namespace is not written.
import { namespaceNameOf, rangesOfNamespace } from '@synod/messages';
import { type QuotaPart, quotaLimitKey, quotaPartCodec, quotaPartKey, type QuotaView } from '@synod/metadata';
import { FORMATS, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { ShardHost } from '../../leader/shard-host';
import type { BackgroundTask } from '../background-task';
import type { TaskNode } from '../replicas/shard-replicas';
import type { QuotaGuard } from './quota-guard';
import { type Pause, withEstimate } from './shard-usage';

/** Pause between two rounds over the shards. */
const ROUND_PAUSE_US = 2_000_000;
/** Share of a quota that may change in all shards together before they measure again. */
const DRIFT_SHARE = 0.01;
/** Number of parts that are measured on one snapshot, and published in one transaction. */
const BATCH_PARTS = 32;

/** Estimate of a namespace in a shard, and the changes since. */
interface Tally {
  bytes: number;
  /** Mean size of a row. A write changes at least so much, because it may replace or delete a row. */
  rowBytes: number;
  changedBytes: number;
}

/** Tallies of one shard by namespace. They hold while the shard has the same leader and the same keys. */
interface Sheet {
  readonly tallies: Map<string, Tally>;
  readonly lineage: Pick<QuotaPart, 'parent' | 'lastChild'>;
  /** Number of the events that have changed rows without a write of each. */
  readonly replacements: number;
}

/** Task that measures the namespaces with a quota, in the shards that this node leads. */
export class QuotaMeter implements BackgroundTask {
  private readonly sheets = new Map<ShardId, Sheet>();
  private nextRoundUs = 0;
  private isRunning = false;
  /** Whether anything has happened since the latest round began. */
  private mayBeDue = false;
  private stopped = false;

  constructor(
    private readonly node: TaskNode,
    private readonly guard: QuotaGuard,
  ) {}

  /** Reports an event after which a part may need a new estimate. */
  wake(): void {
    this.mayBeDue = true;
  }

  tick(): void {
    const { view } = this.guard;
    if (view === undefined) for (const shard of this.sheets.keys()) this.forget(shard);
    if (view?.ready !== true) return;
    // A split or a drop replaces a sheet.
    for (const { host } of this.node.replicas.activeLeaders()) this.sheetOf(host);
    if (!this.mayBeDue || this.isRunning || this.node.options.ports.clock.monotonicUs() < this.nextRoundUs) return;
    this.round(view).catch((error: unknown) => {
      if (!this.stopped) this.node.options.failed(error); // Closing the store ends running reads with an error.
    });
  }

  hasWork(): boolean {
    return this.guard.view !== undefined && (this.mayBeDue || this.isRunning);
  }

  leadershipChanged(shard: ShardId): void {
    this.forget(shard);
    this.wake();
  }

  stop(): void {
    this.stopped = true;
  }

  private async round(view: QuotaView): Promise<void> {
    const { replicas, options } = this.node;
    [this.isRunning, this.mayBeDue] = [true, false];
    for (const [shard, host] of replicas.hosts) {
      if (!host.leads || this.stopped) continue;
      try {
        await this.update(host, view);
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        options.ports.log.debug('a quota could not be measured; trying again', { shard, error: error.message });
        this.leadershipChanged(shard);
      }
    }
    this.nextRoundUs = options.ports.clock.monotonicUs() + ROUND_PAUSE_US;
    this.isRunning = false;
  }

  private async update(host: ShardHost, view: QuotaView): Promise<void> {
    const { shard } = host.parts;
    const sheet = this.sheetOf(host);
    const { tallies } = sheet;
    for (const name of tallies.keys()) if (!view.quotas.has(name)) tallies.delete(name);
    const due = [...view.quotas.values()].flatMap(({ namespace, limitBytes }) => {
      const tally = tallies.get(namespace);
      // A full namespace must learn of every deletion.
      const driftBytes = this.guard.full.has(namespace) ? 0 : (DRIFT_SHARE * limitBytes) / this.node.routing.shardCount;
      // A deposed leader may have published its estimate late.
      const isCurrent = tally !== undefined && isSame(view.partOf(namespace, shard), partOf(sheet, tally));
      return isCurrent && tally.changedBytes <= driftBytes ? [] : namespace;
    });
    for (let first = 0; first < due.length; first += BATCH_PARTS) {
      const names = due.slice(first, first + BATCH_PARTS);
      await measure(host, names, tallies, this.node.options.ports.scheduler.pause);
      if (!host.leads || this.sheetOf(host) !== sheet) return;
      await this.publish(shard, names, sheet, view);
    }
  }

  private sheetOf({ parts: { shard }, stateMachine: { memory, ownership } }: ShardHost): Sheet {
    const lineage = { parent: ownership.owner?.origin?.parent, lastChild: ownership.owner?.children.at(-1) };
    const known = this.sheets.get(shard);
    const replacements = memory.replacements + memory.dropCount;
    if (known?.replacements === replacements && hasSameLineage(known.lineage, lineage)) return known;
    const tallies = new Map<string, Tally>();
    memory.meter = (key, value) => {
      const tally = tallies.get(namespaceNameOf(key));
      if (tally === undefined) return;
      tally.changedBytes += Math.max(tally.rowBytes, key.length + (value?.length ?? 0));
      this.wake();
    };
    const sheet = { tallies, lineage, replacements };
    this.sheets.set(shard, sheet);
    this.wake();
    return sheet;
  }

  private forget(shard: ShardId): void {
    const memory = this.node.replicas.hosts.get(shard)?.stateMachine.memory;
    if (this.sheets.delete(shard) && memory !== undefined) memory.meter = undefined;
  }

  private async publish(shard: ShardId, names: readonly string[], sheet: Sheet, view: QuotaView): Promise<void> {
    const changes = names
      .map((name) => ({ name, part: partOf(sheet, sheet.tallies.get(name)) }))
      .filter(({ name, part }) => view.quotas.has(name) && !isSame(view.partOf(name, shard), part));
    if (changes.length === 0) return;
    // An idle leader may not know that it was deposed, and would overwrite its successor's parts again and again.
    if ((await this.node.replicas.groups.get(shard)?.readBarrier())?.kind !== 'ready') return this.wake();
    const { succeeded } = await this.node.options.coordination.transaction({
      // The part of a removed quota would stay forever.
      compare: changes.map(({ name }) => ({
        key: quotaLimitKey(name),
        target: 'create-revision',
        equals: view.createRevisionOf(name) || -1n,
      })),
      success: changes.map(({ name, part }) => {
        const key = quotaPartKey(name, shard);
        return part === undefined ? { kind: 'delete', key } : { kind: 'put', key, value: quotaPartCodec.encode(part) };
      }),
      failure: [],
    });
    if (!succeeded) this.wake();
  }
}

async function measure(
  host: ShardHost,
  names: readonly string[],
  tallies: Map<string, Tally>,
  pause: Pause,
): Promise<void> {
  // The count of changes begins before the snapshot, so that no write is missed.
  const begun = names.map((name) => ({ name, tally: { bytes: 0, rowBytes: 0, changedBytes: 0 } }));
  for (const { name, tally } of begun) tallies.set(name, tally);
  await withEstimate(host, pause, async (estimate) => {
    for (const { name, tally } of begun) {
      let [rows, bytes] = [0, 0];
      for (const range of rangesOfNamespace(name)) {
        const size = await estimate.sizeOfRange(range);
        rows += size.rows;
        bytes += size.bytes;
      }
      tally.bytes = Math.round(bytes);
      tally.rowBytes = bytes / Math.max(1, rows);
    }
  });
}

/** Returns undefined for a shard without data of the namespace. */
function partOf({ lineage }: Sheet, tally: Tally | undefined): QuotaPart | undefined {
  return tally?.bytes ? { format: FORMATS.quotaRecords, bytes: tally.bytes, ...lineage } : undefined;
}

function isSame(a: QuotaPart | undefined, b: QuotaPart | undefined): boolean {
  return a === undefined || b === undefined ? a === b : a.bytes === b.bytes && hasSameLineage(a, b);
}

function hasSameLineage(a: Sheet['lineage'], b: Sheet['lineage']): boolean {
  return a.parent === b.parent && a.lastChild === b.lastChild;
}
