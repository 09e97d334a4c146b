import { oneOf } from '@synod/sdk';
import { onCluster } from '@synod/simulator';

it(
  'storage nodes refuse a path that can be read in two ways, in queries and in increments',
  onCluster(async ({ synod }) => {
    const carts = await synod.collection('carts', { key: ['id'] });
    const cart = { id: 1, lines: [{ n: 1 }, { n: 2 }], hits: { 'example.com': 1 } };
    await carts.insert(cart);
    const where = { 'lines.0': null };
    await expect(carts.find(where).count()).rejects.toThrow('"lines.0" can mean a position');
    await expect(carts.find({}).aggregate({ by: ['lines.n'], sum: ['lines.n'] })).rejects.toThrow('the array "lines"');
    await expect(carts.increment({ id: 1 }, { n: 1 }, { if: where })).rejects.toThrow('"lines.0" can mean a position');
    await expect(carts.increment({ id: 1 }, { 'hits.example.com': 1 })).rejects.toThrow('a dot in its name');
    expect(await carts.get({ id: 1 })).toEqual(cart);
  }),
);

it(
  'a page of a feed takes one request for each 1,000 authors',
  onCluster(async ({ synod, requests }) => {
    const posts = await synod.collection('posts', { key: ['id'], indexes: { byAuthor: ['author', 'at'] } });
    const authors = Array.from({ length: 2_001 }, (_, author) => author);
    await posts.insertMany(authors.map((id) => ({ id, author: id, at: (id * 1_000) % 2_001 })));
    requests.length = 0;
    const { records } = await posts.find({ author: oneOf(authors) }, { sort: { at: 'desc' } }).page({ limit: 3 });
    expect(records.map(({ at }) => at)).toEqual([2_000, 1_999, 1_998]);
    expect(requests.filter((kind) => kind === 'query')).toHaveLength(3);
  }),
);
