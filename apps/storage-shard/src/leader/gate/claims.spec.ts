import type { Claim, StorageRequest, StorageResponse } from '@synod/messages';
import type { Timestamp } from '@synod/two-phase-commit';
import { aborted, committed, handleOf, onePhaseOf, prepareOf, readOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';

const KEY = Buffer.from('0/a');
const GRANTED = { kind: 'claimed', granted: true };
const WAITED = { ...GRANTED, contended: KEY };
const REFUSED = { ...WAITED, granted: false };
const LEASE_US = 300_000;

let bench: ShardBench;
beforeEach(() => (bench = new ShardBench(2)));

function claimOf(priority: Timestamp, claim: Partial<Claim> = {}): StorageRequest & { kind: 'claim' } {
  const claims = [{ key: KEY, shared: false, ...claim }];
  return { kind: 'claim', shard: 0, priority, attempt: 1, claims, leaseMs: LEASE_US / 1_000, wait: true };
}

function putOf(wait: boolean, ...keys: string[]): StorageRequest {
  const mutations = keys.map((key) => ({ kind: 'put', key: Buffer.from(key), value: KEY }) as const);
  return { kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, mutations, wait };
}

const releaseOf = (priority: Timestamp) => ({ kind: 'release', shard: 0, priority, attempt: 1 }) as const;
const outcomes = (response: StorageResponse) =>
  response.kind === 'mutated' && response.results.map(({ outcome }) => outcome);

/** Sends requests, and returns a list that receives the name of each request when it is answered. */
function answers(requests: Readonly<Record<string, StorageRequest>>): string[] {
  const order: string[] = [];
  for (const [name, request] of Object.entries(requests)) void bench.send(request).then(() => order.push(name));
  return order;
}

/** Lets the shard do all that needs no lease or wait to end. */
const settle = (): Promise<void> => bench.time.until(new Promise((resolve) => bench.time.after(10_000, resolve)));

describe('a claim', () => {
  it('passes to one waiter at a time, oldest first', async () => {
    await bench.ask(claimOf(5n));
    const order = answers({ young: claimOf(9n), old: claimOf(2n) });
    await settle();
    expect(order).toEqual([]);
    await bench.ask(releaseOf(5n));
    await settle();
    expect(order).toEqual(['old']);
    await bench.ask(releaseOf(2n));
    await settle();
    expect(order).toEqual(['old', 'young']);
    expect(bench.reached).not.toContain('claim-expired');
  });

  it('of a dead holder ends with its lease, which a repeat does not renew', async () => {
    await bench.ask(claimOf(1n));
    await settle();
    expect(await bench.ask(claimOf(1n))).toEqual(GRANTED);
    expect(await bench.ask({ ...claimOf(2n), wait: false })).toEqual(REFUSED);
    const startUs = bench.time.monotonicUs();
    expect(await bench.ask(claimOf(2n))).toEqual(WAITED);
    expect(bench.time.monotonicUs() - startUs).toBeLessThan(LEASE_US);
    expect(bench.reached).toContain('claim-expired');
  });

  it('is not granted to waiters whose client has stopped asking', async () => {
    await bench.ask({ ...claimOf(1n), leaseMs: 2_000 });
    const dead = await Promise.all(
      [2n, 3n].map((priority) => bench.send(claimOf(priority))).map((each) => bench.time.until(each)),
    );
    expect(dead).toEqual([2n, 3n].map(() => REFUSED));
    await bench.ask(releaseOf(1n));
    expect(await bench.ask({ ...claimOf(9n), wait: false })).toEqual(GRANTED);
  });

  it('answers the repeat of a waiting request, and rejects a copy that arrives after the release', async () => {
    await bench.ask(claimOf(1n));
    const [, repeat] = [bench.send(claimOf(2n)), bench.send(claimOf(2n))];
    await bench.ask(releaseOf(1n));
    expect(await bench.time.until(repeat)).toEqual(WAITED);
    await expect(bench.ask(claimOf(1n))).rejects.toMatchObject({ kind: 'conflict' });
    expect(bench.reached).not.toContain('claim-expired');
  });

  it('is released only by its owner', async () => {
    await bench.ask({ ...claimOf(1n), owner: 'ada' });
    await bench.ask({ ...releaseOf(1n), owner: 'bob' });
    expect(await bench.ask({ ...claimOf(2n), wait: false })).toMatchObject({ granted: false });
  });

  it('refuses younger writers without a log entry, lets its holder commit, and ends with the commit', async () => {
    const [holder, younger] = [bench.now(), bench.now()];
    await bench.ask(claimOf(holder));
    expect(await bench.ask(onePhaseOf(0, { txn: younger, writes: { '0/a': 'y' } }))).toMatchObject({
      kind: 'conflict',
      key: KEY,
    });
    expect(bench.host(0).stateMachine.highestTs).toBe(0n);
    expect(await bench.ask(readOf(0, ['0/a', '0/b'], bench.now()))).toMatchObject({
      values: [{ claimed: true }, { version: 0n }],
    });
    expect(await bench.ask(onePhaseOf(0, { txn: holder, writes: { '0/a': 'h' } }))).toMatchObject({ kind: 'record' });
    expect(await bench.ask({ ...claimOf(younger), wait: false })).toEqual(GRANTED);
  });

  it.each([committed(50n), aborted()])(
    'is granted only when a prepared writer has its outcome (%#)',
    async (outcome) => {
      await bench.ask(prepareOf(0, { txn: 'w', anchor: 1, writes: { '0/a': 'x' } }));
      const order = answers({ claim: claimOf(9n) });
      await settle();
      expect(order).toEqual([]);
      await bench.ask(resolveOf(0, handleOf('w', 1), outcome));
      await settle();
      expect(order).toEqual(['claim']);
    },
  );

  it('is granted only when a commit that has passed the check has its timestamp', async () => {
    bench.oracleHeld = true;
    const order = answers({ commit: onePhaseOf(0, { txn: 'w', writes: { '0/a': 'x' } }) });
    await settle();
    const claim = answers({ claim: claimOf(9n) });
    await settle();
    expect([order, claim]).toEqual([[], []]);
    bench.releaseOracle();
    await settle();
    expect([order, claim]).toEqual([['commit'], ['claim']]);
  });

  it('is refused if its queue is full', async () => {
    bench = new ShardBench(2, { waitersMax: 2 });
    answers({ holder: claimOf(1n), first: claimOf(2n), second: claimOf(3n) });
    await expect(bench.ask(claimOf(4n))).rejects.toMatchObject({ kind: 'overloaded' });
  });

  it('ends with the leadership', async () => {
    await bench.ask(claimOf(1n));
    const waiter = bench.send(claimOf(2n)).catch((error: unknown) => error);
    await bench.failOver(0);
    expect(await bench.time.until(waiter)).toMatchObject({ kind: 'not-leader' });
    expect(await bench.ask({ ...claimOf(2n), wait: false })).toEqual(GRANTED);
  });

  it.each([
    [{ leaseMs: 5_001 }, 'lease_ms is 5001'],
    [{ attempt: 0 }, 'attempts count from 1'],
    [{ claims: [{ key: Buffer.alloc(0), shared: false }] }, 'claims[0]'],
    [{ claims: [{ key: Buffer.from('1/a'), shared: false }] }, 'does not belong to shard 0'],
    [{ claims: [{ key: Buffer.from('y'), end: Buffer.from('z'), shared: false }] }, 'does not belong to shard'],
  ])('is rejected if it is malformed (%#)', async (fields, message) => {
    await expect(bench.ask({ ...claimOf(1n), ...fields })).rejects.toThrow(message);
  });
});

describe('a plain write', () => {
  it('to a claimed key is locked, also in a repeat after the release, while the rest of its batch runs', async () => {
    await bench.ask(claimOf(1n));
    const batch = putOf(false, '0/a', '0/b');
    expect(outcomes(await bench.ask(batch))).toEqual(['locked', 'written']);
    await bench.ask(releaseOf(1n));
    await bench.failOver(0);
    expect(outcomes(await bench.ask(batch))).toEqual(['locked', 'written']);
  });

  it('into a claimed range is locked', async () => {
    await bench.ask(claimOf(1n, { key: Buffer.from('0/{t}a'), end: Buffer.from('0/{t}c') }));
    expect(outcomes(await bench.ask(putOf(false, '0/{t}b', '0/{t}c')))).toEqual(['locked', 'written']);
  });

  it('gets its turn among transactions that claim both its key and a range around it', async () => {
    const key = Buffer.from('0/{t}b');
    const claims = [
      { key: Buffer.from('0/{t}a'), end: Buffer.from('0/{t}c'), shared: false },
      { key, shared: false },
    ];
    await bench.ask({ ...claimOf(1n), claims });
    const [next, put] = [bench.send({ ...claimOf(2n), claims }), bench.send(putOf(true, '0/{t}b'))];
    await bench.ask(releaseOf(1n));
    expect(outcomes(await bench.time.until(put))).toEqual(['written']);
    expect(await bench.time.until(next)).toEqual({ ...GRANTED, contended: claims[0]?.key });
    expect(bench.reached).not.toContain('claim-expired');
  });

  it('that waits runs with all other waiting writes between two transactions', async () => {
    await bench.ask(claimOf(1n));
    const order = answers({ next: claimOf(2n), put: putOf(true, '0/a'), again: putOf(true, '0/a') });
    await settle();
    await bench.ask(releaseOf(1n));
    await settle();
    expect(order.sort()).toEqual(['again', 'next', 'put']);
    expect(await bench.ask(readOf(0, ['0/a'], bench.now()))).toMatchObject({ values: [{ value: KEY, claimed: true }] });
  });
});
