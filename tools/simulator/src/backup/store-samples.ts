import { ORDERED_PREFIX, type Row } from '@synod/messages';
import { rangeOf } from '@synod/routing';
import { type ClientHost, counted, type Workload, type WorkloadContext } from '../workload/workload';

/** All keys of the store at one timestamp, as `textsOf` gives them. */
export interface Sample {
  readonly ts: bigint;
  readonly rows: readonly string[];
}

export function textsOf(rows: readonly Omit<Row, 'version'>[]): string[] {
  return rows.map(({ key, value, deadline }) => `${key.toString()}=${value.toString()}@${deadline ?? ''}`);
}

/** Workload that reads the whole store: in the present, and exactly at or just before its latest commit. It is the model of a backup. */
export class StoreSamples implements Workload {
  readonly name = 'samples of the store';
  readonly clients = 1;
  readonly taken: Sample[] = [];

  constructor(private readonly context: WorkloadContext) {}

  step(host: ClientHost): Promise<void> {
    const sample = async (): Promise<void> => {
      const present = await this.read(host, undefined);
      const latestTs = present.reduce((latest, { version }) => (version > latest ? version : latest), 1n);
      await this.read(host, latestTs - BigInt(host.random.below(2)));
    };
    return counted(this.context, sample());
  }

  check(): [] {
    return [];
  }

  /** Takes a sample at a timestamp, by default in the present. */
  async read({ client }: ClientHost, at: bigint | undefined): Promise<Row[]> {
    const rows: Row[] = [];
    let ts = 0n;
    for await (const page of client.store.pages(rangeOf({}), { limit: 1_000, readTs: at })) {
      rows.push(...page.rows);
      ts = page.readTs;
    }
    if (await client.store.spans.exists()) {
      for await (const page of client.store.pages(rangeOf({ prefix: ORDERED_PREFIX }), { limit: 1_000, readTs: ts }))
        rows.push(...page.rows);
    }
    this.taken.push({ ts, rows: textsOf(rows) });
    return rows;
  }
}
