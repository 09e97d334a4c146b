import { connect, type ConnectOptions, type SynodClient } from '@synod/client';
import type { RowPage, SplitOrder, StorePort } from '@synod/engine';

/** Reader of the cluster's store. Connects on the first read. */
export class StoreSnapshot implements StorePort {
  private client: Promise<SynodClient> | undefined;

  constructor(private readonly options: ConnectOptions) {}

  async *pages({ start, end, readTs }: SplitOrder & { kind: 'store' }): AsyncIterable<RowPage> {
    for await (const { key, value } of (await this.connected()).kv.rows({
      start: Buffer.from(start),
      end: Buffer.from(end),
      readTs,
    })) {
      yield { bytes: Buffer.concat([key, value]), bounds: [0, key.length, key.length, key.length + value.length] };
    }
  }

  openSink(): never {
    throw new Error('this worker cannot write into the store');
  }

  private connected(): Promise<SynodClient> {
    this.client ??= connect(this.options);
    // If the connection fails, the next read tries to connect again.
    this.client.catch(() => (this.client = undefined));
    return this.client;
  }
}
