import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@synod/sdk';
import { datedTxnId, type ShardId } from '@synod/two-phase-commit';
import { Broken } from '../broken';
import { type ClientHost, counted, pause, type Workload, type WorkloadContext } from '../workload/workload';

const ABSENCE_US_MAX = 5_000_000;
/** End of the id of a transaction whose lock lies on the child of a split. */
export const ON_CHILD = 'c41d0000';

/**
 * Workload that imitates a coordinator crash: the coordinator stops before phase 2 of a commit and resumes much later. A committed
 * transaction must stay committed on both shards, and must never commit a second time.
 */
export class OldTransactions implements Workload {
  readonly name = 'old-transactions';
  readonly clients = 2;

  constructor(private readonly context: WorkloadContext) {}

  step(host: ClientHost): Promise<void> {
    return counted(this.context, this.abandon(host));
  }

  check() {
    return [];
  }

  private async abandon(host: ClientHost): Promise<void> {
    const { client, random } = host;
    const beginTs = await host.timestamps.next();
    const anchor = random.below(2);
    // After splits, the lock lies on the newest heir of the other shard.
    const other = Math.max(...client.store.routing.map.heirsOf(1 - anchor));
    const txn = { id: datedTxnId(beginTs, other > 1 ? ON_CHILD : undefined), anchor };
    const key = keyAt(client, other, txn.id);
    const common = { attempt: { txn, attempt: 1, priority: beginTs }, alone: true, reads: [], ranges: [] };
    const vote = await client.store.router.send({
      kind: 'prepare',
      shard: other,
      ...common,
      writes: [{ key, value: key }],
    });
    if (vote.kind !== 'prepared' || random.below(8) === 0) return;
    const commit = {
      kind: 'commit-one-phase',
      shard: txn.anchor,
      afterTs: vote.prepTs,
      ...common,
      writes: [],
    } as const;
    const first = await client.store.router.send(commit);
    if (first.kind !== 'record' || first.record.state !== 'committed') return;

    await pause(host, ABSENCE_US_MAX);
    if ((await client.kv.get(key)) === undefined)
      throw new Broken(
        'history',
        'horizon-respects-locks',
        `${txn.id} has committed, but shard ${other} lost the write`,
      );
    const abort = { kind: 'decide', shard: txn.anchor, txn, proposal: { state: 'aborted', attempt: 1 } } as const;
    for (const late of [commit, abort]) {
      const again = await client.store.router.send(late);
      if (!isDeepStrictEqual(again, first) && (again.kind !== 'conflict' || again.final))
        throw new Broken(
          'history',
          'old-and-unknown-is-rejected',
          `a late ${late.kind} changed the outcome of ${txn.id}`,
        );
    }
  }
}

function keyAt({ store: { routing } }: Client, shard: ShardId, name: string): Buffer {
  for (let suffix = 0; ; suffix++) {
    const key = Buffer.from(`abandoned/${name}/${suffix}`);
    if (routing.shardOf(key) === shard) return key;
  }
}
