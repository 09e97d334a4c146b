import { rangeOf } from '@synod/routing';
import { withoutOwnRows } from './own-rows';

const many = (prefix: string): string[] => Array.from({ length: 1_000 }, (_, n) => `${prefix}${1_000 + n}`);
const KEYS = [
  ...many('\0synod/jobs/'),
  'a',
  ...many('synod/queues/'),
  'synod/r',
  ...many('synod/schedules/'),
  'y',
  'z',
];

async function list(prefix: string, limit: number): Promise<{ keys: string[]; more: boolean; reads: number }> {
  let reads = 0;
  const store: Parameters<typeof withoutOwnRows>[0] = {
    firstPage({ start, end }, options) {
      reads++;
      const rows = KEYS.map((key) => ({ key: Buffer.from(key), value: Buffer.alloc(0), version: 1n })).filter(
        ({ key }) => key.compare(start) >= 0 && (end.length === 0 || key.compare(end) < 0),
      );
      return Promise.resolve({ rows: rows.slice(0, options.limit), more: rows.length > options.limit, readTs: 1n });
    },
  };
  const { rows, more } = await withoutOwnRows(store, prefix).firstPage(rangeOf({ prefix }), { limit });
  return { keys: rows.map(({ key }) => String(key)), more, reads };
}

it("a list skips each kind of the store's own rows with one read", async () => {
  expect(await list('', 3)).toEqual({ keys: ['a', 'synod/r', 'y'], more: true, reads: 4 });
  expect(await list('synod/', 25)).toEqual({ keys: ['synod/r'], more: false, reads: 3 });
});

it("a prefix among the store's own rows lists them", async () => {
  expect(await list('synod/queues/', 1)).toEqual({ keys: ['synod/queues/1000'], more: true, reads: 1 });
});
