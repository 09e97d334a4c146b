import { openGuard, Permit } from '@synod/access';
import { shardOf } from '@synod/consistent-hashing';
import { nodeCodec, nodeKey } from '@synod/metadata';
import {
  coordinatorProtocol,
  type CoordinatorRequest,
  type CoordinatorResponse,
  type StorageRequest,
} from '@synod/messages';
import { type MessageFate, ORACLE_NODES } from '@synod/routing/testing';
import { type Channels, noProbes, type Numbered, RequestStream, SynodError } from '@synod/runtime';
import { formatHandle, OutcomeUnknownError } from '@synod/store-client';
import { MemoryCluster, type TestClient } from '@synod/store-client/testing';
import { datedTxnId } from '@synod/two-phase-commit';
import { CoordinatorNode } from './node';
import type { CoordinatorOptions } from './options';

const STORAGE = '/synod.storage.v1.Storage/Exchange';
const COORDINATOR = '/synod.txn.v1.TransactionCoordinator/Exchange';
const SHARDS = 8;

/** Returns a key that belongs to the shard. */
const keyAt = (shard: number): string => {
  for (let index = 0; ; index++) if (shardOf(Buffer.from(`k${index}`), SHARDS) === shard) return `k${index}`;
};
/** Two shards, and one key in each. `firstKey` sorts before `secondKey`. */
const [[first, firstKey], [second, secondKey]] = [0, 1]
  .map((shard) => [shard, keyAt(shard)] as const)
  .sort(([, a], [, b]) => (a < b ? -1 : 1)) as unknown as [[number, string], [number, string]];

type Road = (asked: StorageRequest, direction: 'up' | 'down') => MessageFate;

function bench(count = 2, options: Partial<CoordinatorOptions> = {}, channels?: Channels) {
  const cluster = new MemoryCluster(SHARDS);
  const nodes = Array.from({ length: count }, (_, index) => {
    const nodeId = `txn-coordinator-${index + 1}`;
    const { log, ...ports } = cluster.ports(`${nodeId}:2700`);
    const node = new CoordinatorNode({
      identity: { nodeId, incarnation: `of-${nodeId}`, address: `${nodeId}:2700` },
      ports: { ...ports, channels, log, probes: noProbes, coordination: cluster.coordination },
      guard: openGuard,
      oracle: ORACLE_NODES,
      options,
      fault: (error) => {
        throw error;
      },
    });
    node.start();
    return node;
  });
  const client = cluster.client();
  /** Log of coordinator-to-shard requests, excluding reads and the requests that confirm and protect them. */
  const asked: StorageRequest[] = [];
  const state: { road: Road; coordinatorRoad: (direction: 'up' | 'down') => MessageFate } = {
    road: () => 'delivered',
    coordinatorRoad: () => 'delivered',
  };
  const byId = new Map<string, StorageRequest>();
  cluster.network.fate = ({ protocol, direction, server, message }) => {
    if (protocol === COORDINATOR) return state.coordinatorRoad(direction);
    if (protocol !== STORAGE) return 'delivered';
    const { id, body } = message as Numbered<StorageRequest>;
    // Requests of two coordinators may have the same id, and `byId` then contains only the later one. This does not matter, because the
    // tests lose answers to only one of the coordinators.
    if (direction === 'up') {
      byId.set(`${server}/${id}`, body);
      if (!['read', 'attest', 'hold'].includes(body.kind)) asked.push(body);
      return state.road(body, 'up');
    }
    const request = byId.get(`${server}/${id}`);
    return request === undefined ? 'delivered' : state.road(request, 'down');
  };
  return { cluster, nodes, client, asked, state };
}

/** Returns a network rule that drops only the first matching message. */
function loseOnce(
  fate: MessageFate,
  when: Road extends (...args: infer A) => unknown ? (...args: A) => boolean : never,
): Road {
  let lost = false;
  return (request, direction) => {
    if (lost || !when(request, direction)) return 'delivered';
    lost = true;
    return fate;
  };
}

const transfer = (client: TestClient): Promise<number> =>
  client.transaction(async (transaction) => {
    const from = Number((await transaction.get(firstKey))?.toString() ?? 100);
    const to = Number((await transaction.get(secondKey))?.toString() ?? 100);
    transaction.put(firstKey, String(from - 1));
    transaction.put(secondKey, String(to + 1));
    return from - 1;
  });

async function balances({ cluster, client }: ReturnType<typeof bench>): Promise<string[]> {
  return (await cluster.time.until(client.kv.getMany([firstKey, secondKey]))).map(String);
}

describe('commit', () => {
  it('is refused by a coordinator that has had no route to the leader for seconds, until it has one', async () => {
    let isCut = true;
    const callUnary = () => (isCut ? Promise.reject(new SynodError('unavailable', 'cut')) : Promise.resolve({}));
    const { cluster, client, nodes, asked } = bench(1, {}, { callUnary } as unknown as Channels);
    await cluster.time.until(transfer(client));
    const { routing } = nodes[0]!;
    routing.routes.suspect(routing.firstNodeOf(second));
    // The leader may be down, and about to be replaced.
    await cluster.time.advance(1_000_000);
    expect(await cluster.time.until(transfer(client))).toBe(98);
    await cluster.time.advance(5_000_000);
    asked.length = 0;
    await expect(cluster.time.until(transfer(client))).rejects.toThrow(/this coordinator cannot reach .* which leads/);
    expect(asked).toEqual([]);
    isCut = false;
    expect(await cluster.time.until(transfer(client))).toBe(97);
  });

  it('is not looked up by a coordinator that has had no route to the anchor for seconds', async () => {
    const callUnary = () => Promise.reject(new SynodError('unavailable', 'cut'));
    const { cluster, client, nodes, asked } = bench(1, {}, { callUnary } as unknown as Channels);
    await cluster.time.until(transfer(client));
    const { routing } = nodes[0]!;
    routing.routes.suspect(routing.firstNodeOf(second));
    await cluster.time.advance(6_000_000);
    asked.length = 0;
    const stream = new RequestStream(cluster.ports('caller'), coordinatorProtocol(), 'txn-coordinator-1:2700');
    const txn = { id: datedTxnId(1n), anchor: second };
    const answer = stream.request({ kind: 'outcome', txn, attempt: 1 }, { timeoutUs: 5_000_000 });
    await expect(cluster.time.until(answer)).rejects.toThrow(/this coordinator cannot reach .* which leads/);
    expect(asked).toEqual([]);
  });

  it('takes one round when the anchor shard holds every key', async () => {
    const { cluster, client, asked } = bench();
    await cluster.time.until(client.transaction(async (txn) => txn.put(firstKey, 'v')));
    expect(asked.map(({ kind }) => kind)).toContain('commit-one-phase');
    expect(asked.map(({ kind }) => kind)).not.toContain('prepare');
    await cluster.time.advance(1_000_000);
    expect(cluster.quiet).toBe(true);
  });

  it('prepares the other shards, commits at the anchor, answers, then resolves', async () => {
    const all = bench();
    const { cluster, client, asked } = all;
    expect(await cluster.time.until(transfer(client))).toBe(99);
    await cluster.time.advance(1_000_000);
    expect(asked.map(({ kind, shard }) => `${kind} ${shard}`)).toEqual([
      `prepare ${second}`,
      `commit-one-phase ${first}`,
      `resolve ${second}`,
    ]);
    // The anchor is asked while the other shard holds locks, so the anchor must follow wait-die.
    expect(asked).toMatchObject([{ alone: true }, { alone: false }, { outcome: { state: 'committed' } }]);
    expect(cluster.quiet).toBe(true);
    expect(await balances(all)).toEqual(['99', '101']);
  });

  it('answers before phase 2, which goes on until every shard has heard of it', async () => {
    const all = bench();
    const { cluster, client, state, nodes } = all;
    let blocked = true;
    state.road = (request, direction) =>
      blocked && request.kind === 'resolve' && direction === 'up' ? 'lost' : 'delivered';
    expect(await cluster.time.until(transfer(client))).toBe(99);
    expect(cluster.quiet).toBe(false);
    expect(nodes.map(({ load }) => load.commits).sort()).toEqual([0, 1]);
    blocked = false;
    await cluster.time.advance(5_000_000);
    expect(cluster.quiet).toBe(true);
    expect(nodes.map(({ load }) => load.commits)).toEqual([0, 0]);
  });

  it('keeps the sum of all accounts over many transfers at once', async () => {
    const all = bench();
    const { cluster, client } = all;
    await cluster.time.until(Promise.all(Array.from({ length: 30 }, () => transfer(client))));
    expect(await balances(all)).toEqual(['70', '130']);
    await cluster.time.advance(5_000_000);
    expect(cluster.quiet).toBe(true);
  });
});

// Each type of message is lost once, in each direction. The sender notices the loss immediately (`broken`) or only after a timeout
// (`lost`). In all cases, the transfer must happen exactly once.
describe.each(['lost', 'broken'] as const)('when a message is %s', (fate) => {
  it.each([
    ['prepare', 'up'],
    ['prepare', 'down'],
    ['commit-one-phase', 'up'],
    ['commit-one-phase', 'down'],
    ['resolve', 'up'],
    ['resolve', 'down'],
  ] as const)('%s, on its way %s, the transfer still happens exactly once', async (kind, way) => {
    const all = bench();
    const { cluster, client, state } = all;
    state.road = loseOnce(fate, (request, direction) => request.kind === kind && direction === way);
    expect(await cluster.time.until(transfer(client))).toBe(99);
    await cluster.time.advance(10_000_000);
    expect(await balances(all)).toEqual(['99', '101']);
    expect(cluster.quiet).toBe(true);
  });

  it.each(['up', 'down'] as const)(
    'commit-one-phase, on its way %s, the write still happens exactly once',
    async (way) => {
      const { cluster, client, state } = bench();
      state.road = loseOnce(fate, (request, direction) => request.kind === 'commit-one-phase' && direction === way);
      const counted = client.transaction(async (transaction) => {
        transaction.put(firstKey, String(Number((await transaction.get(firstKey))?.toString() ?? 0) + 1));
      });
      await cluster.time.until(counted);
      expect(String(await cluster.time.until(client.kv.get(firstKey)))).toBe('1');
    },
  );

  it.each(['up', 'down'] as const)(
    'between client and coordinator, on its way %s, the transfer happens exactly once',
    async (way) => {
      const all = bench();
      const { cluster, client, state } = all;
      await cluster.time.until(client.routing.ready());
      let lost = false;
      state.coordinatorRoad = (direction) => {
        if (lost || direction !== way) return 'delivered';
        lost = true;
        return fate;
      };
      expect(await cluster.time.until(transfer(client))).toBe(99);
      expect(await balances(all)).toEqual(['99', '101']);
    },
  );
});

describe('when one message in twenty is lost', () => {
  const seeds = Array.from({ length: 8 }, (_, index) => index + 1);

  it.each(seeds)('every increment happens exactly once, or certainly not at all (seed %i)', async (seed) => {
    const all = bench();
    const { cluster, client, state } = all;
    let drawn = seed;
    const draw = (bound: number): number => (drawn = (drawn * 48_271) % 0x7fff_ffff) % bound;
    const road = (): MessageFate => (draw(20) > 0 ? 'delivered' : draw(2) === 0 ? 'lost' : 'broken');
    state.road = road;
    state.coordinatorRoad = road;
    let done = 0;
    const increment = async (): Promise<void> => {
      const keys = [firstKey, secondKey, keyAt(2 + draw(3))];
      try {
        await client.transaction(
          async (transaction) => {
            const values = await transaction.getMany(keys);
            keys.forEach((key, index) => transaction.put(key, String(Number(values[index]?.toString() ?? 0) + 1)));
          },
          { timeoutUs: 120_000_000, settleUs: 120_000_000 },
        );
        done++;
      } catch (error) {
        // These errors mean that the transaction certainly did not happen. Any other error fails the test.
        expect(['unavailable', 'conflict']).toContain((error as { kind?: string }).kind);
      }
    };
    await cluster.time.until(Promise.all(Array.from({ length: 6 }, increment)), 300_000_000);
    state.road = () => 'delivered';
    state.coordinatorRoad = () => 'delivered';
    await cluster.time.advance(30_000_000);
    expect(await balances(all)).toEqual([String(done), String(done)]);
    expect(done).toBeGreaterThan(3);
  });
});

describe('a shard that cannot be reached', () => {
  it('aborts the transaction for certain when it has not voted', async () => {
    const all = bench();
    const { cluster, client, state, asked } = all;
    state.road = (request) => (request.kind === 'prepare' && request.shard === second ? 'lost' : 'delivered');
    const work = client.transaction(
      async (transaction) => {
        transaction.put(firstKey, 'x');
        transaction.put(secondKey, 'y');
      },
      { maxAttempts: 1 },
    );
    await expect(cluster.time.until(work)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(asked.find((request) => request.kind === 'decide')).toMatchObject({
      proposal: { state: 'aborted', attempt: 1 },
    });
    state.road = () => 'delivered';
    expect(await balances(all)).toEqual(['undefined', 'undefined']);
  });

  // Rule: an unknown outcome is never reported as aborted. Only the decision record can prove an abort.
  it('leaves the outcome unknown when it is the anchor and does not say what it decided', async () => {
    const all = bench();
    const { cluster, client, state } = all;
    state.road = ({ kind, shard }, direction) =>
      shard === first && kind !== 'read' && direction === 'down' ? 'lost' : 'delivered';
    const work = client
      .transaction(
        async (transaction) => {
          transaction.put(firstKey, 'x');
          transaction.put(secondKey, 'y');
        },
        { maxAttempts: 1, settleUs: 8_000_000 },
      )
      .catch((error: unknown) => error);
    const error = await cluster.time.until(work);
    expect(error).toBeInstanceOf(OutcomeUnknownError);
    state.road = () => 'delivered';
    const { txn, attempt } = error as OutcomeUnknownError;
    const { outcome } = await cluster.time.until(client.outcome(txn, attempt));
    expect(outcome).toMatchObject({ state: 'committed', attempt: 1 });
    // The other shard still holds a lock, because the coordinator gave up. The next request that finds the lock reads the decision record
    // and finishes the transaction.
    expect(String(await cluster.time.until(client.kv.get(firstKey)))).toBe('x');
    expect(cluster.quiet).toBe(false);
  });
});

describe('outcome', () => {
  it('decides "aborted" when nothing was decided, and a commit that comes later loses', async () => {
    const all = bench(1);
    const { cluster, client } = all;
    await cluster.time.until(client.routing.ready());
    const txn = { id: datedTxnId(1n), anchor: first };
    const { outcome } = await cluster.time.until(client.outcome(txn, 1));
    expect(outcome).toEqual({ state: 'aborted', attempt: 1 });
    const writes = [
      { key: Buffer.from(firstKey), value: Buffer.from('x') },
      { key: Buffer.from(secondKey), value: Buffer.from('y') },
    ];
    const late = await cluster.time.until(
      ask(all, { kind: 'commit', attempt: { txn, attempt: 1, priority: 1n }, reads: [], ranges: [], writes }),
    );
    expect(late).toMatchObject({ kind: 'outcome', outcome: { state: 'aborted', attempt: 1 } });
    await cluster.time.advance(5_000_000);
    expect(await balances(all)).toEqual(['undefined', 'undefined']);
    expect(cluster.quiet).toBe(true);
  });

  it('of a commit that is in progress here waits for it, rather than abort it', async () => {
    const all = bench(1);
    const { cluster } = all;
    const attempt = { txn: { id: datedTxnId(1n), anchor: first }, attempt: 1, priority: 1n };
    const writes = [
      { key: Buffer.from(firstKey), value: Buffer.from('x') },
      { key: Buffer.from(secondKey), value: Buffer.from('y') },
    ];
    await cluster.time.until(all.client.routing.ready());
    const answers = Promise.all([
      ask(all, { kind: 'commit', attempt, reads: [], ranges: [], writes }),
      ask(all, { kind: 'commit', attempt, reads: [], ranges: [], writes }),
      ask(all, { kind: 'outcome', txn: attempt.txn, attempt: 1 }),
    ]);
    const [commit, repeat, outcome] = await cluster.time.until(answers);
    expect(commit).toMatchObject({ outcome: { state: 'committed', attempt: 1 } });
    expect([repeat, outcome]).toEqual([commit, commit]);
    expect(all.asked.filter(({ kind }) => kind === 'prepare')).toHaveLength(1);
    // Repeat the request after the commit has ended. The answer then comes from the decision record.
    await cluster.time.advance(2_000_000);
    expect(await cluster.time.until(ask(all, { kind: 'commit', attempt, reads: [], ranges: [], writes }))).toEqual(
      commit,
    );
  });

  it('of an id without a timestamp is that of its record, and unknown without one', async () => {
    const all = bench(1);
    const { time, shards } = all.cluster;
    const txn = { id: '7'.repeat(32), anchor: first };
    const outcome = () => time.until(ask(all, { kind: 'outcome', txn, attempt: 1 }));
    await time.until(all.client.routing.ready());
    await expect(outcome()).rejects.toMatchObject({ kind: 'outcome-unknown' });
    const [attempt, writes] = [{ txn, attempt: 1, priority: 1n }, [{ key: firstKey, value: Buffer.from('x') }]];
    shards[first]!.state.commitOnePhase({ attempt, reads: [], writes }, all.cluster.nextTs());
    expect(await outcome()).toMatchObject({ outcome: { state: 'committed' } });
  });

  it('of a transaction whose coordinator died can be had from another one', async () => {
    const all = bench();
    const { cluster, client, state } = all;
    await cluster.time.until(client.routing.ready());
    let victim: string | undefined;
    state.road = ({ kind }, direction) => {
      // The anchor shard stores the decision, but the coordinator dies before it receives the answer.
      if (kind !== 'commit-one-phase' || direction !== 'down' || victim !== undefined) return 'delivered';
      victim =
        all.nodes.find(({ load }) => load.commits > 0) === all.nodes[0] ? 'txn-coordinator-1' : 'txn-coordinator-2';
      cluster.network.kill(`${victim}:2700`);
      return 'lost';
    };
    expect(await cluster.time.until(transfer(client))).toBe(99);
    expect(victim).toBeDefined();
  });
});

describe('a coordinator', () => {
  it('registers once the cluster is bootstrapped, and takes itself off the list when it drains', async () => {
    const { cluster, nodes } = bench(1);
    const [node] = nodes as [CoordinatorNode];
    expect(node.obstacle()).toBe('the cluster is not bootstrapped yet');
    await cluster.time.settle();
    expect(node.obstacle()).toBeUndefined();
    const key = nodeKey('txn-coordinator', 'txn-coordinator-1');
    expect(nodeCodec.decode(cluster.coordination.get(key)!)).toMatchObject({ address: 'txn-coordinator-1:2700' });
    await cluster.time.until(node.drain(1_000_000));
    expect(cluster.coordination.get(key)).toBeUndefined();
    await node.stop();
  });

  it('gives out read timestamps above everything acknowledged before', async () => {
    const all = bench(1);
    await all.cluster.time.until(all.client.routing.ready());
    const before = all.cluster.nextTs();
    const begun = await all.cluster.time.until(ask(all, { kind: 'begin' }));
    expect(begun.kind === 'begun' && begun.readTs > before).toBe(true);
  });

  it.each([
    ['no writes', { writes: [] }, /writes are empty/],
    ['an empty key', { writes: [{ key: Buffer.alloc(0), value: undefined }] }, /writes\[0\]\.key is empty/],
    ['a key twice', { writes: [write('a'), write('a')] }, /twice/],
    [
      'a value that is too large',
      { writes: [{ key: Buffer.from('a'), value: Buffer.alloc((1 << 20) + 1) }] },
      /1048577 bytes/,
    ],
    ['an id that is not hex', { txn: { id: 'nope', anchor: 0 } }, /32 lower-case hex/],
    ['an id without a timestamp', { txn: { id: '0'.repeat(32), anchor: 0 } }, /no begin timestamp/],
    ['an anchor that does not exist', { txn: { id: datedTxnId(1n), anchor: SHARDS } }, /anchor is 8/],
    ['attempt 0', { attempt: 0 }, /count from 1/],
  ])('refuses a commit with %s', async (_what, change, message) => {
    const all = bench(1);
    await all.cluster.time.until(all.client.routing.ready());
    const { txn, attempt, writes } = {
      txn: { id: datedTxnId(1n), anchor: 0 },
      attempt: 1,
      writes: [write('a')],
      ...(change as object),
    };
    const request = ask(all, {
      kind: 'commit',
      attempt: { txn, attempt, priority: 1n },
      reads: [],
      ranges: [],
      writes,
    });
    await expect(all.cluster.time.until(request)).rejects.toMatchObject({
      kind: 'invalid-argument',
      message: expect.stringMatching(message) as string,
    });
    expect(all.asked).toEqual([]);
  });

  it('refuses a large commit while others hold its memory, and admits a small one', async () => {
    const all = bench(1);
    const { cluster, state } = all;
    await cluster.time.until(all.client.routing.ready());
    const { road } = state;
    const commit = (id: string, valueBytes: number): Promise<unknown> =>
      ask(all, {
        kind: 'commit',
        attempt: { txn: { id: datedTxnId(1n, id.repeat(8)), anchor: first }, attempt: 1, priority: 1n },
        reads: [],
        ranges: [],
        writes: [
          write(firstKey),
          ...Array.from({ length: 7 }, (_, at) => ({ key: Buffer.from(`~${at}`), value: Buffer.alloc(valueBytes) })),
        ],
      }).then(
        () => 'answered',
        (error: { kind: string }) => error.kind,
      );
    state.road = () => 'lost';
    const outcomes = await cluster.time.until(
      Promise.all([commit('a', 1 << 20), commit('b', 1 << 20), commit('c', 1 << 20), commit('d', 1)]),
    );
    expect(outcomes.map((kind) => kind === 'overloaded')).toEqual([false, false, true, false]);
    state.road = road;
    await cluster.time.advance(60_000_000);
    expect(await cluster.time.until(commit('e', 1 << 20))).toBe('answered');
  });

  it('refuses more commits than it may have open', async () => {
    const all = bench(1, { commitsMax: 1 });
    const { cluster, state } = all;
    await cluster.time.until(all.client.routing.ready());
    state.road = () => 'lost';
    const commit = (id: string): Promise<unknown> =>
      ask(all, {
        kind: 'commit',
        attempt: { txn: { id: datedTxnId(1n, id.repeat(8)), anchor: first }, attempt: 1, priority: 1n },
        reads: [],
        ranges: [],
        writes: [write(firstKey)],
      });
    void commit('a').catch(() => undefined);
    await expect(cluster.time.until(commit('b'))).rejects.toMatchObject({ kind: 'overloaded' });
  });
});

describe('a thin client', () => {
  async function begun(options: Partial<CoordinatorOptions> = {}) {
    const all = bench(2, options);
    const [node] = all.nodes as [CoordinatorNode, CoordinatorNode];
    await all.cluster.time.settle();
    const { name } = await all.cluster.time.until(node.thin.begin(Permit.OPEN));
    return { ...all, node, name, thin: node.thin };
  }
  const key = Buffer.from(firstKey);

  it('refuses a deadline that only the wrong time of the cluster has passed', async () => {
    const { cluster, thin } = await begun();
    cluster.oracleHasClock = true;
    cluster.oracleAheadMs = 3_600_000;
    const { name, readTs } = await cluster.time.until(thin.begin(Permit.OPEN));
    expect(() => thin.put(Permit.OPEN, name, key, key, { deadline: readTs / 2n })).toThrow('would come too early');
  });

  it('begins, reads its own writes, commits, and hears the same again', async () => {
    const { cluster, thin, name, client } = await begun();
    expect(await cluster.time.until(thin.get(Permit.OPEN, name, key))).toBeUndefined();
    thin.put(Permit.OPEN, name, key, Buffer.from('v'));
    thin.put(Permit.OPEN, name, Buffer.from(secondKey), Buffer.from('w'));
    expect(String((await cluster.time.until(thin.get(Permit.OPEN, name, key)))?.value)).toBe('v');
    const commit = await cluster.time.until(thin.commit(Permit.OPEN, name));
    expect(commit.txn?.anchor).toBe(first);
    expect(await cluster.time.until(thin.commit(Permit.OPEN, name))).toEqual(commit);
    expect(String(await cluster.time.until(client.kv.get(firstKey)))).toBe('v');
    expect(() => thin.put(Permit.OPEN, name, key, Buffer.from('late'))).toThrow(/has been committed/);
    const outcome = await cluster.time.until(thin.outcome(Permit.OPEN, formatHandle(commit.txn!), 1));
    expect(outcome.outcome).toMatchObject({ state: 'committed', commitTs: commit.commitTs });
  });

  it('is told of a conflict, with nothing written', async () => {
    const { cluster, thin, name, client } = await begun();
    await cluster.time.until(thin.get(Permit.OPEN, name, key));
    await cluster.time.until(client.transaction(async (txn) => txn.put(firstKey, 'theirs')));
    thin.put(Permit.OPEN, name, key, Buffer.from('mine'));
    await expect(cluster.time.until(thin.commit(Permit.OPEN, name))).rejects.toMatchObject({ kind: 'conflict' });
    expect(String(await cluster.time.until(client.kv.get(firstKey)))).toBe('theirs');
  });

  it('commits without a handle when it only read, and can roll back', async () => {
    const { cluster, thin, name } = await begun();
    await cluster.time.until(thin.get(Permit.OPEN, name, key));
    expect((await cluster.time.until(thin.commit(Permit.OPEN, name))).txn).toBeUndefined();
    const other = await cluster.time.until(thin.begin(Permit.OPEN));
    thin.put(Permit.OPEN, other.name, key, Buffer.from('v'));
    thin.rollback(Permit.OPEN, other.name);
    expect(() => thin.put(Permit.OPEN, other.name, key, Buffer.from('v'))).toThrow(/not open here/);
  });

  it('finds out by asking again what an unknown commit became', async () => {
    const { cluster, thin, name, state } = await begun();
    thin.put(Permit.OPEN, name, key, Buffer.from('v'));
    thin.put(Permit.OPEN, name, Buffer.from(secondKey), Buffer.from('w'));
    state.road = ({ kind }, direction) => (kind !== 'prepare' && direction === 'down' ? 'lost' : 'delivered');
    await expect(cluster.time.until(thin.commit(Permit.OPEN, name))).rejects.toMatchObject({
      kind: 'outcome-unknown',
      message: expect.stringMatching(/outcome of [0-9a-f]{32}@\d+/) as string,
    });
    state.road = () => 'delivered';
    await cluster.time.advance(20_000_000);
    expect((await cluster.time.until(thin.commit(Permit.OPEN, name))).commitTs).toBeGreaterThan(0n);
  });

  it('is sent to the coordinator that began its transaction', async () => {
    const { nodes, name } = await begun();
    expect(() => nodes[1]!.thin.put(Permit.OPEN, name, key, Buffer.from('v'))).toThrow(
      expect.objectContaining({ kind: 'not-leader', details: { hint: 'txn-coordinator-1:2700' } }) as Error,
    );
    expect(() => nodes[1]!.thin.rollback(Permit.OPEN, 'gone/'.padEnd(37, '0'))).toThrow(
      /gone, which began this transaction, is not running/,
    );
    expect(() => nodes[1]!.thin.rollback(Permit.OPEN, 'what')).toThrow(/is not what Begin returned/);
  });

  it('loses a transaction that it left alone for a minute', async () => {
    const { cluster, thin, name } = await begun();
    await cluster.time.advance(50_000_000);
    thin.put(Permit.OPEN, name, key, Buffer.from('v'));
    await cluster.time.advance(50_000_000);
    thin.put(Permit.OPEN, name, key, Buffer.from('v'));
    await cluster.time.advance(80_000_000);
    expect(() => thin.put(Permit.OPEN, name, key, Buffer.from('v'))).toThrow(/had no call for 60 s/);
    expect(thin.size).toBe(0);
  });

  it('is refused when too many are open', async () => {
    const { cluster, thin } = await begun({ sessionsMax: 1 });
    await expect(cluster.time.until(thin.begin(Permit.OPEN))).rejects.toMatchObject({ kind: 'overloaded' });
  });
});

function write(key: string): { key: Buffer; value: Buffer } {
  return { key: Buffer.from(key), value: Buffer.from('v') };
}

/** Sends one request to the first coordinator. */
function ask(
  { cluster }: ReturnType<typeof bench>,
  request: CoordinatorRequest,
): Promise<Exclude<CoordinatorResponse, { kind: 'error' }>> {
  const stream = new RequestStream<CoordinatorRequest, CoordinatorResponse>(
    cluster.ports('asker:0'),
    coordinatorProtocol(),
    'txn-coordinator-1:2700',
  );
  return stream.request(request, { timeoutUs: 30_000_000 });
}
