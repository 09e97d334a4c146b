import { onBench } from './testing/store-bench';

it(
  'a search, some and the options of a sort work over gRPC',
  onBench(async ({ call, synod }) => {
    const collection = 'posts';
    const indexes = [
      { name: 'byText', words: ['body'] },
      { name: 'byRank', fields: ['at'], descending: ['at'], nullsHigh: ['at'], stores: ['title'] },
    ];
    await call('DeclareCollection', { collection, key: ['id'], indexes });
    const posts = await synod.collection(collection);
    expect((await posts.describe()).indexes).toMatchObject(indexes);
    await posts.insertMany(
      [null, 'B', 'a', 'c'].map((title, id) => ({ id, title, body: 'Green tea', lines: [{ n: id }] })),
    );
    const query = {
      collection,
      index: 'byText',
      condition: '{"body":{"$hasWords":"green te","$prefix":true},"lines":{"$some":{"n":{"$lt":3}}}}',
    };
    const { records } = await call('QueryRecords', {
      query,
      select: ['id'],
      sort: [{ field: 'title', ignoreCase: true, nullsHigh: true }],
    });
    expect(records).toMatchObject([2, 1, 0].map((id) => ({ json: `{"id":${id}}` })));
  }),
);

it(
  'a transaction over gRPC takes 90 texts with a word index',
  onBench(async ({ call, synod }) => {
    const collection = 'posts';
    await call('DeclareCollection', { collection, key: ['id'], indexes: [{ name: 'byText', words: ['body'] }] });
    const body = Array.from({ length: 120 }, (_, at) => `w${at}`).join(' ');
    const inserts = Array.from({ length: 90 }, (_, id) => ({
      writeRecord: { collection, insert: JSON.stringify({ id, body }) },
    }));
    // oxlint-disable-next-line no-thenable
    await call('Execute', { then: inserts });
    expect(await (await synod.collection(collection)).find({}).count()).toBe(90);
  }),
);
