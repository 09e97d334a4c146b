import { jobRowKey, packRows, type RequestOf } from '@synod/messages';
import { SynodError, systemTimers } from '@synod/runtime';
import { MemoryCluster } from '@synod/store-client/testing';
import { splitPages } from './split-pages';

const SHARDS = [['a', 'b', 'b\0', 'c', 'd'], [], ['e']];

it.each(['packed', 'scan'] as const)(
  'a split yields each row once and no row of a job from %s answers, although a prefetch fails',
  async (kind) => {
    let requests = 0;
    const send = async ({ shard, ...scan }: RequestOf<'scan'>) => {
      if (++requests === 2) throw new SynodError('unavailable', 'no answer');
      const keys = SHARDS[shard]!.filter((key) => key >= scan.start.toString());
      const rows = keys
        .slice(0, 2)
        .map((key) => ({ key: Buffer.from(key), value: Buffer.from('v'.repeat(shard)), version: 1n }));
      const more = keys.length > 2;
      if (kind === 'scan' && scan.start.length === 0)
        return { kind, rows: [{ key: jobRowKey('j'), value: Buffer.alloc(0), version: 1n }], more: true };
      if (kind === 'scan') return { kind, rows, more };
      if (scan.start.length === 0) return { kind, rows: packRows([]), resume: Buffer.from('A') };
      return { kind, rows: packRows(rows), resume: more ? Buffer.from(keys[2]!) : undefined };
    };
    const { router } = new MemoryCluster(4).client();
    jest.spyOn(router, 'send').mockImplementation(send as never);
    const ranges = SHARDS.map((_, shard) => ({ shard, start: Buffer.alloc(0), end: Buffer.alloc(0) }));
    const fields: string[] = [];
    for await (const { bytes, bounds } of splitPages(router, systemTimers, {
      kind: 'store',
      readTs: 1n,
      ranges,
      bytes: 0,
    }))
      for (let at = 0; at < bounds.length; at += 2) fields.push(bytes.toString('utf8', bounds[at], bounds[at + 1]));
    expect(fields).toEqual(['a', '', 'b', '', 'b\0', '', 'c', '', 'd', '', 'e', 'vv']);
  },
);
