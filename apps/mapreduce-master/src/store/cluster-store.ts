import type { SynodClient } from '@synod/client';
import { prefixEnd, SynodError } from '@synod/runtime';
import { checkSplitCount } from '../planning/sizes';
import type { InputRows, JobStore } from './job-store';

const SAMPLE_ROWS = 1_000;
const SAMPLE_BYTES = 128;

/**
 * Returns the store of a cluster.
 * @param connect returns a new client that presents a job's token
 */
export function clusterStore(client: SynodClient, connect: (token: string) => SynodClient): JobStore {
  async function* read({ token, ...range }: InputRows) {
    const own = token === undefined ? undefined : connect(token);
    try {
      yield* (own ?? client).kv.rows(range);
    } finally {
      own?.close();
    }
  }
  return {
    openSnapshot: () => client.timestamps.next(),
    hold: (ts) => client.holds.hold(ts),
    async split(rows, splitBytesFor) {
      const ranges: { start: string; bytes: number }[] = [];
      let total = 0;
      for await (const { key, value } of read(rows)) {
        const last = ranges.at(-1);
        total += value.length;
        if (last !== undefined && last.bytes + value.length <= splitBytesFor(total)) last.bytes += value.length;
        else checkSplitCount(ranges.push({ start: key.toString('base64'), bytes: value.length }));
      }
      if (ranges.length === 0)
        throw new SynodError('not-found', `no key of the store begins with ${JSON.stringify(rows.prefix.toString())}`);
      const end = prefixEnd(rows.prefix)?.toString('base64') ?? '';
      return ranges.map(({ start, bytes }, at) => ({
        split: { store: { readTs: String(rows.readTs), start, end: ranges[at + 1]?.start ?? end } },
        bytes,
      }));
    },
    async sample(rows) {
      const sample: Buffer[] = [];
      for await (const { value } of read(rows))
        if (sample.push(Buffer.from(value.subarray(0, SAMPLE_BYTES))) === SAMPLE_ROWS) break;
      return sample;
    },
    openOutput: () => Promise.reject(new SynodError('unimplemented', 'jobs cannot write into the store')),
    closeOutput: () => Promise.resolve(),
  };
}
