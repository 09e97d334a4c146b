import { connect, type ConnectOptions, SnapshotReader as KeyReader, type SynodClient } from '@synod/client';
import type { SnapshotReader } from '@synod/engine';

/** Time limit for one read from the store. Long enough for the election of a new leader. */
const READ_TIMEOUT_US = 20_000_000;

/** Reader of the cluster's store. Connects on the first read. */
export class StoreSnapshot implements SnapshotReader {
  private client: Promise<SynodClient> | undefined;

  constructor(private readonly options: ConnectOptions) {}

  async values(keys: readonly Buffer[], readTs: bigint): Promise<readonly (Buffer | undefined)[]> {
    const { routing, router } = await this.connected();
    const found = await new KeyReader(routing, router).read(keys, readTs, READ_TIMEOUT_US);
    return found.map(({ value }) => value);
  }

  async *rows(range: Parameters<SnapshotReader['rows']>[0]): ReturnType<SnapshotReader['rows']> {
    yield* (await this.connected()).kv.rows(range);
  }

  private connected(): Promise<SynodClient> {
    this.client ??= connect(this.options);
    // If the connection fails, the next read tries to connect again.
    this.client.catch(() => (this.client = undefined));
    return this.client;
  }
}
