import { TIMESTAMP_MAX } from '@synod/messages';
import { StoreAdmin } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { datedTxnId } from '@synod/two-phase-commit';
import type { ShardStateMachine } from '../../../../apps/storage-shard/src/state/shard-state-machine';
import { Broken } from '../broken';
import type { SimulatedCluster } from '../simulated-cluster';
import { type ClientHost, pause, type Workload } from '../workload/workload';

const RETENTION_MS = 1_000;
const PAGE_ROWS = 1_000;
/** Time limit for collecting all garbage after the last write. */
const COLLECT_US = 25_000_000;

/** Workload that keeps old versions for the shortest allowed time, and checks at the end that all garbage was collected. */
export class ShortRetention implements Workload {
  readonly name = 'short-retention';
  readonly clients = 0;

  constructor(private readonly cluster: SimulatedCluster) {}

  async prepare(host: ClientHost): Promise<void> {
    const member = this.cluster.consensus[0]?.host;
    if (member === undefined) throw new Error('the first consensus member is not running');
    await new StoreAdmin(member.coordination).changeSettings({ retentionMs: RETENTION_MS });
    // A node with the old setting would grant a lease that outlasts the run.
    while (this.cluster.storage.some((node) => node.host?.routing.store.settings.retentionMs !== RETENTION_MS))
      await pause(host, 50_000);
  }

  step(): Promise<void> {
    return Promise.resolve();
  }

  async finish(host: ClientHost): Promise<void> {
    const { world, storage } = this.cluster;
    await abortStrangers(host);
    const deadlineUs = world.now + COLLECT_US;
    for (const node of storage) {
      for (const [shard, { stateMachine }] of node.host?.replicas.hosts ?? []) {
        for (let left = await garbageOf(stateMachine); left !== undefined; left = await garbageOf(stateMachine)) {
          if (world.now > deadlineUs)
            throw new Broken('liveness', 'garbage-is-collected', `shard ${shard} on ${node.name} still has ${left}`);
          await pause(host, 1_000_000);
        }
      }
    }
  }

  check() {
    return [];
  }
}

/** Describes data that garbage collection has not yet removed from an idle replica. Returns undefined if no such data remains. */
async function garbageOf({ rows, limits, highestTs, sessions }: ShardStateMachine): Promise<string | undefined> {
  if (limits.horizon < highestTs) return 'writes above the horizon';
  if (sessions.oldestTs !== undefined) return 'a session';
  for await (const txns of rows.endedTxns(0n, TIMESTAMP_MAX, PAGE_ROWS)) return `${txns.length} records`;
  let versions = 0;
  for await (const { visited } of rows.oldVersions(PAGE_ROWS)) versions += visited;
  return versions === 0 ? undefined : `${versions} versions in the history`;
}

/**
 * Sends abort requests for three unknown transactions. Their ids contain no timestamp, the current timestamp, and a timestamp in the far
 * future.
 * The shard may reject each request.
 */
async function abortStrangers({ client }: ClientHost): Promise<void> {
  for (const id of ['f'.repeat(32), datedTxnId(await client.store.timestamps.next()), datedTxnId(TIMESTAMP_MAX - 1n)]) {
    await client.store.router
      .send({ kind: 'decide', shard: 0, txn: { id, anchor: 0 }, proposal: { state: 'aborted', attempt: 1 } })
      .catch((error: unknown) => {
        if (!(error instanceof SynodError)) throw error;
      });
  }
}
