import { oneOf } from '@synod/sdk';
import { onCluster } from '@synod/simulator';

const POSTS = { key: ['id'], indexes: { byText: { words: ['text'] } } } as const;
const TOO_LARGE = { kind: 'invalid-argument', details: { reason: 'too-large' } };

const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const postsOf = (count: number, wordCount: number) =>
  range(count).map((id) => ({
    id,
    text: range(wordCount)
      .map((at) => `w${at}`)
      .join(' '),
  }));

it(
  'a customer is deleted with 300 orders and their notes',
  onCluster(async ({ synod }) => {
    const orders = await synod.collection('orders', { key: ['id'], indexes: { byCustomer: ['customerId'] } });
    const notes = await synod.collection('notes', { key: ['orderId', 'id'] });
    await orders.insertMany(range(600).map((id) => ({ id, customerId: id % 2 })));
    await notes.insertMany(range(600).map((orderId) => ({ orderId, id: 1 })));
    await synod.transaction(async (tx) => {
      const own = orders.in(tx).find({ customerId: 0 });
      const ids = (await own.toArray()).map(({ id }) => id as number);
      await notes
        .in(tx)
        .find({ orderId: oneOf(ids) })
        .deleteMany();
      await own.deleteMany();
    });
    const left = (await notes.find({}).toArray()).map(({ orderId }) => orderId);
    expect(left).toEqual(range(300).map((at) => 2 * at + 1));
  }),
);

// Write skew: each transaction adds a guest to a table that it has seen empty. In any serial order, only the first does.
it.each([0, 75, 149])('of two transactions that scan 150 ranges, one runs again for a phantom in range %i', (table) =>
  onCluster(async ({ synod, other }) => {
    let [looked, open] = [0, (): void => undefined];
    const bothHaveLooked = new Promise<void>((resolve) => void (open = resolve));
    const seatings = [synod, other].map((client, guest) =>
      client.transaction(async (tx) => {
        const tables = await Promise.all(range(150).map((at) => tx.entries({ prefix: `t/${100 + at}/` }).toArray()));
        if (++looked === 2) open();
        await bothHaveLooked;
        if (tables.flat().length === 0) tx.put(`t/${100 + table}/${guest}`, '');
      }),
    );
    await Promise.all(seatings);
    expect(await synod.kv.entries({ prefix: 't/' }).toArray()).toHaveLength(1);
  })(),
);

it(
  'a scan that begins among the rows of collections conflicts with a phantom among the keys after them',
  onCluster(async ({ synod, other }) => {
    await synod.collection('posts', POSTS);
    let [looked, open] = [0, (): void => undefined];
    const bothHaveLooked = new Promise<void>((resolve) => void (open = resolve));
    const seatings = [synod, other].map((client, guest) =>
      client.transaction(async (tx) => {
        const guests = await tx.entries({ start: '\0synod/c/' }).toArray();
        if (++looked === 2) open();
        await bothHaveLooked;
        if (guests.length === 0) tx.put(`t/${guest}`, '');
      }),
    );
    await Promise.all(seatings);
    expect(await synod.kv.entries({ prefix: 't/' }).toArray()).toHaveLength(1);
  }),
);

it(
  'a write outside the transaction into a closed gap is reported, and is not repeated',
  onCluster(async ({ synod }) => {
    const running = synod.transaction(async (tx) => {
      const prefixes = [...range(99).map((at) => `${100 + at}/`), 'z/far/a', 'z/far/c'];
      await Promise.all(prefixes.map((prefix) => tx.entries({ prefix }).toArray()));
      await tx.outside(() => synod.kv.increment('z/far/b'));
      tx.put('done', '');
    });
    await expect(running).rejects.toThrow('conflicts with its own function');
    expect(await synod.kv.get('z/far/b')).toBe('1');
  }),
);

it(
  '90 texts with a word index commit together across shards, and a bulk change keeps each batch within 10,000 rows',
  onCluster(async ({ synod }) => {
    const posts = await synod.collection('posts', POSTS);
    await synod.transaction(async (tx) => {
      await posts.in(tx).insertMany(postsOf(90, 120));
      tx.put('done', '');
    });
    expect([await posts.find({}).count(), (await posts.check()).problems]).toEqual([90, []]);
    const steps: number[] = [];
    await posts.find({}).deleteMany({ all: true, onProgress: ({ changed }) => void steps.push(changed) });
    expect(steps).toEqual([81, 90]);
  }),
);

it(
  'a transaction takes 10,000 records with their indexes, and no further one',
  onCluster(async ({ synod }) => {
    const indexes = { byEmail: { fields: ['email'], unique: true }, byTeam: ['team'] } as const;
    const users = await synod.collection('users', { key: ['id'], indexes });
    await synod.transaction(async (tx) => {
      await users.in(tx).insertMany(range(10_000).map((id) => ({ id, email: `${id}@example.com`, team: id % 7 })));
      await expect(users.in(tx).insert({ id: -1 })).rejects.toMatchObject(TOO_LARGE);
    });
    expect(await users.find({ team: oneOf(range(7)) }).count()).toBe(10_000);
  }),
);

it(
  'until the upgrade is finalized, index entries count as keys',
  onCluster(
    async ({ synod, requests }) => {
      const posts = await synod.collection('posts', POSTS);
      const all = postsOf(90, 120);
      requests.length = 0;
      await expect(posts.insertMany(all)).rejects.toMatchObject({
        ...TOO_LARGE,
        message: expect.stringContaining('synod upgrade finalize') as string,
      });
      expect(requests.filter((kind) => kind.startsWith('commit'))).toEqual([]);
    },
    { initialStoreVersion: 7 },
  ),
);
