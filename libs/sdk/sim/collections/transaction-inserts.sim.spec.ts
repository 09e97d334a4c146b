import type { Collection, Transaction } from '@synod/sdk';
import { onCluster, type TestProcess } from '@synod/simulator';

const USERS = { key: ['id'], indexes: { byEmail: { fields: ['email'], unique: true } } } as const;
const ADA = { id: 1, email: 'ada' };
const DUPLICATES = [
  { index: 'key', user: { id: 1, email: 'other' } },
  { index: 'byEmail', user: { id: 2, email: 'ada' } },
];

const within = (users: Collection, tx: Transaction) => users.in(tx);

type Work<T> = (users: ReturnType<typeof within>, tx: Transaction) => Promise<T>;

interface Scene extends TestProcess {
  readonly users: Collection;
  /** Runs a transaction. `requests` then has only its requests. */
  readonly transact: <T>(work: Work<T>) => Promise<T>;
}

function scene(test: (scene: Scene) => Promise<void>, options = {}): () => Promise<void> {
  return onCluster(async (process) => {
    const { synod, requests } = process;
    await synod.collection('users', USERS);
    const users = await synod.collection('users');
    await users.insert(ADA);
    const transact: Scene['transact'] = (work) => {
      requests.length = 0;
      return synod.transaction((tx) => work(within(users, tx), tx));
    };
    await test({ ...process, users, transact });
    expect((await users.check()).problems).toEqual([]);
  }, options);
}

const trips = (requests: string[]): string[] => requests.filter((kind) => /^(read|commit)/.test(kind));

it(
  'inserts read all their rows in one request',
  scene(async ({ users, transact, requests }) => {
    await users.delete({ id: 1 });
    await transact((own) => own.insertMany([ADA, { id: 2, email: 'bob' }, { id: 3 }]));
    expect(trips(requests)).toEqual(['read', 'commit-one-phase']);
    expect(await users.find({}).count()).toBe(3);
  }),
);

it(
  'a transaction never looks at the text of its function',
  scene(async ({ synod, users }) => {
    const toString = jest.spyOn(Function.prototype, 'toString');
    const work = (tx: Transaction) => users.in(tx).put({ id: 2 });
    for (let round = 0; round < 3; round++) await synod.transaction(work);
    const wasRead = toString.mock.contexts.includes(work);
    toString.mockRestore();
    expect(wasRead).toBe(false);
  }),
);

it(
  'far from the shards, a function runs once, on a snapshot that is no older than its call',
  scene(
    async ({ synod, other }) => {
      const work = jest.fn(async (tx: Transaction) => ({ ts: tx.timestamp, value: await tx.get('key') }));
      for (let round = 1; round <= 20; round++) {
        await other.kv.put('key', String(round));
        const { version } = (await other.kv.getEntry('key'))!;
        const { ts, value } = await synod.transaction(work);
        expect([value, ts > version, work.mock.calls.length]).toEqual([String(round), true, round]);
      }
    },
    { roundTripUs: 36_000 },
  ),
);

describe('the code after the insert of a duplicate does not run', () => {
  type Program = (scene: Scene, id: number, effect: () => void) => (tx: Transaction) => Promise<unknown>;
  const tryInsert = (users: Collection, tx: Transaction, id: number): Promise<boolean> =>
    users
      .in(tx)
      .insert({ id })
      .then(
        () => true,
        () => false,
      );
  const plain: Program =
    ({ users }, id, effect) =>
    async (tx) => {
      await users.in(tx).insert({ id });
      effect();
    };
  const programs: Record<string, Program> = {
    'in the function': plain,
    'after a read':
      ({ users }, id, effect) =>
      async (tx) => {
        await users.in(tx).get({ id: 0 });
        await users.in(tx).insert({ id, area: '(030) 1234'.split('(')[1] });
        effect();
      },
    'in a wrapper that shows the text of another function': ({ users }, id, effect) => {
      const work = (tx: Transaction) => users.in(tx).insert({ id });
      return Object.assign((tx: Transaction) => work(tx).then(effect), { toString: () => work.toString() });
    },
    'in a bound function': (...args) => plain(...args).bind(undefined),
    'in a wrapped function':
      (...args) =>
      (tx) =>
        plain(...args)(tx),
    'if a helper catches the error':
      ({ users }, id, effect) =>
      async (tx) => {
        if (await tryInsert(users, tx, id)) effect();
        await users.in(tx).insert({ id: id + 100 });
      },
    'in a facade that waits': ({ users, sleep }, id, effect) => {
      const facade = {
        in: (tx: Transaction) => ({
          insert: () =>
            users
              .in(tx)
              .insert({ id })
              .then(effect)
              .then(() => sleep(1)),
        }),
      };
      return (tx) => facade.in(tx).insert();
    },
    'if a facade hides an earlier insert': ({ users }, id, effect) => {
      const facade = { in: (tx: Transaction) => ({ add: () => tryInsert(users, tx, id) }) };
      return async (tx) => {
        if (await facade.in(tx).add()) effect();
        await users.in(tx).insert({ id: id + 100 });
      };
    },
  };

  it.each(Object.entries(programs))('%s', (_, program) =>
    scene(async (own) => {
      const passed: number[] = [];
      for (const id of [8, 9, ADA.id])
        await Promise.allSettled([own.synod.transaction(program(own, id, () => void passed.push(id)))]);
      expect(passed).toEqual([8, 9]);
    })(),
  );
});

describe.each(DUPLICATES)('a duplicate in $index', ({ index, user }) => {
  const refusal = { kind: 'already-exists', details: { index } };

  it(
    'is the error, whatever the function does next',
    scene(async ({ synod, users, transact }) => {
      await synod.kv.put('text', 'no number');
      const sights: unknown[] = [];
      const sequels: Work<unknown>[] = [
        async () => undefined,
        () => Promise.reject(new Error('a later error')),
        async (_, tx) => tx.increment('text'),
        (own) => own.delete({ id: user.id }),
        (own) => own.update({ id: user.id }, { email: 'free' }),
        async (own) => sights.push(await own.find({}).toArray()),
        async (_, tx) => sights.push(await tx.get('text', { lock: true })),
      ];
      for (const sequel of sequels)
        await expect(transact((own, tx) => own.insert(user).then(() => sequel(own, tx)))).rejects.toMatchObject(
          refusal,
        );
      expect(sights).toEqual([]);
      expect(await users.find({}).toArray()).toEqual([ADA]);
    }),
  );

  it(
    'can be caught by a helper of the function',
    scene(async ({ synod, transact }) => {
      await transact((own, tx) =>
        own.insert(user).then(
          () => tx.put('new', ''),
          () => tx.put('known', ''),
        ),
      );
      expect([await synod.kv.get('new'), await synod.kv.get('known')]).toEqual([undefined, '']);
    }),
  );

  it(
    'costs no second run of a function that catches errors',
    scene(async ({ synod, users }) => {
      const ends: string[] = [];
      for (const each of [{ id: 8 }, { id: 9 }, user])
        await synod.transaction(async (tx) => {
          try {
            await users.in(tx).insert(each);
            ends.push('new');
          } catch {
            ends.push('known');
          }
        });
      expect(ends).toEqual(['new', 'new', 'known']);
    }),
  );

  it(
    'ends the only run of a function whose last statement is the insert',
    scene(async ({ synod, users, requests }) => {
      let runs = 0;
      const insert = (each: typeof ADA) =>
        synod.transaction(async (tx) => {
          runs++;
          await users.in(tx).insert(each);
        });
      await insert({ id: 8, email: 'eve' });
      requests.length = 0;
      await expect(insert(user)).rejects.toMatchObject(refusal);
      expect([runs, trips(requests).filter((kind) => kind !== 'read')]).toEqual([2, []]);
    }),
  );

  it(
    'is found among concurrent inserts of one transaction',
    scene(async ({ users, transact }) => {
      await users.delete({ id: 1 });
      const ends = await transact((own) => Promise.allSettled([own.insert(ADA), own.insert(user)]));
      expect(ends).toMatchObject([{ status: 'fulfilled' }, { reason: refusal }]);
    }),
  );

  it(
    'does not count after its deadline',
    scene(async ({ users, transact, sleep }) => {
      await users.put(ADA, { ttlMs: 5 });
      await sleep(10);
      await transact((own) => own.insert(user));
      expect(await users.find({}).toArray()).toEqual([user]);
    }),
  );
});

it(
  'an insert keeps an index that another process has added',
  scene(async ({ other, transact }) => {
    const newer = await other.collection('users', { ...USERS, indexes: { ...USERS.indexes, byAge: ['age'] } });
    await transact((own) => own.insert({ id: 2, age: 30 }));
    expect(await newer.find({ age: 30 }, { index: 'byAge' }).count()).toBe(1);
  }),
);

it(
  'an insert fails if its collection was dropped',
  scene(async ({ other, transact }) => {
    await (await other.collection('users')).drop();
    await expect(transact((own) => own.insert({ id: 2 }))).rejects.toMatchObject({ kind: 'not-found' });
    await other.collection('users', USERS);
  }),
);
