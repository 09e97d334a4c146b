import type { Collection, Transaction } from '@synod/sdk';
import { withSource } from '../workload/workload';
import { onCluster, type TestProcess } from './quiet-cluster';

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
  /** Runs a transaction that guesses. `requests` then has only its requests. */
  readonly guessing: <T>(work: Work<T>) => Promise<T>;
}

function scene(test: (scene: Scene) => Promise<void>, options = {}): () => Promise<void> {
  return onCluster(async (process) => {
    const { synod, requests } = process;
    await synod.collection('users', USERS);
    const users = await synod.collection('users');
    await users.insert(ADA);
    let count = 0;
    const guessing: Scene['guessing'] = async (work) => {
      const source = `function ${count++}`;
      await synod.transaction(withSource(source, async () => undefined));
      requests.length = 0;
      return synod.transaction(withSource(source, (tx: Transaction) => work(within(users, tx), tx)));
    };
    await test({ ...process, users, guessing });
    expect((await users.check()).problems).toEqual([]);
  }, options);
}

const trips = (requests: string[]): string[] => requests.filter((kind) => /^(read|commit)/.test(kind));

it(
  'inserts commit without a read, also of a deleted key',
  scene(async ({ users, guessing, requests }) => {
    await users.delete({ id: 1 });
    await guessing(async (own) => [await own.insert(ADA), await own.insertMany([{ id: 2, email: 'bob' }, { id: 3 }])]);
    expect(trips(requests)).toEqual(['commit-one-phase']);
    expect(await users.find('key').count()).toBe(3);
  }),
);

it(
  'before the upgrade, an insert reads all its rows in one request',
  scene(
    async ({ guessing, requests }) => {
      await guessing((own) => own.insert({ id: 2, email: 'bob' }));
      expect(trips(requests)).toEqual(['read', 'commit-one-phase']);
    },
    { initialStoreVersion: 5 },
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

it(
  'an order keeps guessing, also after a new index',
  scene(async ({ synod, other, users, requests }) => {
    const order = async (id: number): Promise<string[]> => {
      requests.length = 0;
      await synod.transaction(async (tx) => {
        await Promise.all([1].map((key) => users.in(tx).update({ id: key }, (user) => ({ ...user, last: id }))));
        await users.in(tx).insert({ id, email: String(id) });
      });
      return trips(requests);
    };
    expect(await order(2)).toEqual(['read', 'read', 'commit-one-phase']);
    for (const id of [3, 4]) expect(await order(id)).toEqual(['read', 'commit-one-phase']);
    const insert = (id: number) => synod.transaction((tx) => users.in(tx).insert({ id }));
    await insert(5);
    await other.collection('users', { ...USERS, indexes: { ...USERS.indexes, byAge: ['age'] } });
    await insert(6);
    requests.length = 0;
    await insert(7);
    expect(trips(requests)).toEqual(['commit-one-phase']);
  }),
);

describe.each(DUPLICATES)('a duplicate in $index', ({ index, user }) => {
  const refusal = { kind: 'already-exists', details: { index } };

  it(
    'is the error, whatever the function does next',
    scene(async ({ synod, users, guessing }) => {
      await synod.kv.put('text', 'no number');
      const sights: unknown[] = [];
      const sequels: Work<unknown>[] = [
        async () => undefined,
        () => Promise.reject(new Error('a later error')),
        async (_, tx) => tx.increment('text'),
        (own) => own.delete({ id: user.id }),
        (own) => own.update({ id: user.id }, { email: 'free' }),
        async (own) => sights.push(await own.find('key').toArray()),
        async (_, tx) => sights.push(await tx.get('text', { lock: true })),
      ];
      for (const sequel of sequels)
        await expect(guessing((own, tx) => own.insert(user).then(() => sequel(own, tx)))).rejects.toMatchObject(
          refusal,
        );
      expect(sights).toEqual([]);
      expect(await users.find('key').toArray()).toEqual([ADA]);
    }),
  );

  it(
    'can be caught by a helper of the function',
    scene(async ({ synod, guessing }) => {
      await guessing((own, tx) =>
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
    'stops the guesses of its function',
    scene(async ({ synod, users, requests, sleep }) => {
      const insert = (each: typeof ADA) => synod.transaction((tx) => users.in(tx).insert(each));
      await insert({ id: 8, email: 'eve' });
      requests.length = 0;
      for (let round = 0; round < 3; round++) {
        await expect(insert(user)).rejects.toMatchObject(refusal);
        if (round === 0) await sleep(61_000);
      }
      expect(trips(requests).filter((kind) => kind !== 'read')).toHaveLength(1);
    }),
  );

  it(
    'is found among concurrent inserts of one transaction',
    scene(async ({ users, guessing }) => {
      await users.delete({ id: 1 });
      const ends = await guessing((own) => Promise.allSettled([own.insert(ADA), own.insert(user)]));
      expect(ends).toMatchObject([{ status: 'fulfilled' }, { reason: refusal }]);
    }),
  );

  it(
    'does not count after its deadline',
    scene(async ({ users, guessing, sleep }) => {
      await users.put(ADA, { ttlMs: 5 });
      await sleep(10);
      await guessing((own) => own.insert(user));
      expect(await users.find('key').toArray()).toEqual([user]);
    }),
  );
});

it(
  'a guessed insert keeps an index that another process has added',
  scene(async ({ other, guessing }) => {
    const newer = await other.collection('users', { ...USERS, indexes: { ...USERS.indexes, byAge: ['age'] } });
    await guessing((own) => own.insert({ id: 2, age: 30 }));
    expect(await newer.find('byAge', { age: 30 }).count()).toBe(1);
  }),
);

it(
  'a guessed insert fails if its collection was dropped',
  scene(async ({ other, guessing }) => {
    await (await other.collection('users')).drop();
    await expect(guessing((own) => own.insert({ id: 2 }))).rejects.toMatchObject({ kind: 'not-found' });
    await other.collection('users', USERS);
  }),
);
