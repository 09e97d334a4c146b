import { type Synod, SynodError } from '@synod/sdk';
import { Draws } from '@synod/simulation';
import { Bursts } from './bursts';
import { Tally } from './tally';

it.each([
  ['legal', 'is only behind', [0], -1],
  ['illegal', 'skips a change', [0, 2], -1],
  ['illegal', 'repeats a change', [0, 1, 2, 2], -1],
  ['illegal', 'shows a refused put', [0, 1, 2], 1],
])('a burst is %s if a watch %s', async (verdict, _, odd, refused) => {
  let watches = 0;
  async function* changesOf(prefix: string, keys: number[]) {
    yield { changes: keys.map((key) => ({ key: `${prefix}${key}` })) };
  }
  const kv = {
    watch: (prefix: string) => changesOf(prefix, watches++ === 3 ? odd : [0, 1, 2]),
    entries: () => ({ toArray: async () => [] }),
    put: async (key: string) => {
      if (key.endsWith(`/${refused}`)) throw new SynodError('overloaded', 'no');
    },
  };
  const bursts = new Bursts({ prefix: 'p/', connections: [], random: new Draws(1, 'a', 'b'), tally: new Tally() });
  await bursts.step({ kv } as unknown as Synod);
  expect(Object.values(bursts.check())).toMatchObject([{ verdict }]);
});
