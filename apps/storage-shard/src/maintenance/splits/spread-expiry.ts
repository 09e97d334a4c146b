import { definitionKeyOf, dependentsOf } from '@synod/messages';
import type { ClientPorts, ShardRouter, SnapshotHolds, TimestampClient } from '@synod/routing';
import { Committer, SnapshotReader, TransactionClient } from '@synod/store-client';
import type { BackgroundTask } from '../background-task';

/** Deletes expired records whose index entries lie on other shards, in ordinary transactions (invariant `dependents-expire-together`). */
export class SpreadExpiry implements BackgroundTask {
  /** Connections to the coordinators. Most nodes never need them. */
  private committer: Committer | undefined;

  constructor(
    private readonly ports: ClientPorts,
    private readonly parts: {
      readonly router: ShardRouter;
      readonly timestamps: TimestampClient;
      readonly holds: SnapshotHolds;
    },
  ) {}

  async expire(keys: readonly Buffer[]): Promise<void> {
    const { ports, parts } = this;
    const { routing } = parts.router;
    parts.router.closed.throwIfAborted();
    const committer = (this.committer ??= new Committer(ports, parts.router));
    const reader = new SnapshotReader(parts.router);
    await new TransactionClient(ports, { ...parts, routing, reader, committer }).run(async (tx) => {
      // A shard takes writes to a collection only with a read of its definition.
      const definitions = keys.flatMap((key) => definitionKeyOf(key) ?? []);
      const rows = await Promise.all([...keys, ...definitions].map((key) => tx.getRow(key)));
      for (const row of rows.slice(0, keys.length)) {
        if (row?.deadline === undefined || row.deadline > tx.readTs) continue;
        tx.writeAll([row.key, ...(dependentsOf(row) ?? [])].map((key) => ({ key, value: undefined })));
      }
    });
  }

  stop(): void {
    this.committer?.close();
  }
}
