import { EtcdError } from './state/errors';
import { rangeRequest } from './state/requests';
import type { RangeResult } from './state/results';
import { ClusterBench } from './testing/cluster-bench';
import { compare, get, put, remove, txn, under } from './testing/state-bench';

const values = (result: RangeResult): string[] => result.entries.map(({ value }) => value.toString());
const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'done',
    (error: unknown) => (error instanceof EtcdError ? error.code : error),
  );

async function led(names = ['n1', 'n2', 'n3']): Promise<ClusterBench> {
  const bench = new ClusterBench(names);
  await bench.lead('n1');
  return bench;
}

describe('a write', () => {
  it('is executed by the leader, whichever member receives it', async () => {
    const bench = await led();
    for (const name of ['n1', 'n2', 'n3']) {
      await bench.time.until(bench.member(name).host.put(put(name, '1'), 'client'));
    }
    const everything = await bench.time.until(bench.member('n3').host.range(under('')));
    expect(everything).toMatchObject({ revision: 4n, count: 3n });
  });

  it('shares one proposal with the other writes that the leader receives in the same turn', async () => {
    const bench = await led();
    const proposeAll = jest.spyOn(bench.member('n1').group, 'proposeAll');
    await bench.time.until(Promise.all(['a', 'b', 'c'].map((key) => bench.host.put(put(key, '1'), 'client'))));
    expect(proposeAll.mock.calls.map(([commands]) => commands.length)).toEqual([3]);
  });

  it('waits for a leader, and fails if there is none for too long', async () => {
    const bench = new ClusterBench(['n1', 'n2']);
    const patient = bench.member('n2').host.put(put('a', '1'), 'client');
    await bench.time.advance(3_000_000);
    await bench.lead('n1');
    expect(await bench.time.until(patient)).toMatchObject({ revision: 2n });
    await bench.lead(undefined);
    expect(await bench.time.until(codeOf(bench.host.put(put('a', '2'), 'client')))).toBe('timed-out');
  });

  // etcd's clients never repeat a write that failed with UNAVAILABLE. They expect that the server does not repeat the write either.
  it('is not repeated if its answer is lost', async () => {
    const bench = await led();
    bench.member('n1').group.loseNextAnswer = true;
    const lost = [codeOf(bench.host.put(put('a', '1'), 'client'))];
    bench.loseNextForwardedAnswer = true;
    lost.push(codeOf(bench.member('n2').host.put(put('b', '1'), 'client')));
    expect(await bench.time.until(Promise.all(lost))).toEqual(['timed-out-leader-failed', 'timed-out-connection-lost']);
    expect(bench.logLength).toBe(2);
  });

  it('shares the request to the leader with the other puts of its turn, and their fate', async () => {
    const bench = await led();
    const putAll = (keys: string[]) => keys.map((key) => bench.member('n2').host.put(put(key, '1'), 'client'));
    const results = await bench.time.until(Promise.all(putAll(['a', 'b', 'c'])));
    expect(results.map(({ revision }) => revision)).toEqual([2n, 3n, 4n]);
    bench.loseNextForwardedAnswer = true;
    const codes = await bench.time.until(Promise.all(putAll(['d', 'e']).map(codeOf)));
    expect(codes).toEqual(['timed-out-connection-lost', 'timed-out-connection-lost']);
    expect(bench.logLength).toBe(5);
  });

  it('is validated before it is appended to the log', async () => {
    const bench = await led();
    expect(await codeOf(bench.host.put(put('', '1'), 'client'))).toBe('empty-key');
    expect(await codeOf(bench.host.put(put('\0synod/x', '1'), 'client'))).toBe('permission-denied');
    expect(await codeOf(bench.host.put(put('a', 'x'.repeat(1536 * 1024)), 'client'))).toBe('request-too-large');
    expect(bench.logLength).toBe(0);
  });

  it("of all keys leaves the cluster's own keys alone", async () => {
    const bench = await led();
    await bench.time.until(bench.host.put(put('\0synod/x', '1'), 'service'));
    expect(await bench.time.until(bench.host.put(put('a', '1'), 'client'))).toMatchObject({ revision: 2n });
    await bench.time.until(bench.host.txn(txn([], [txn([], [remove('\0', '\0')])]), 'client'));
    await bench.time.until(bench.host.deleteRange(remove('\0', '\0'), 'service'));
    expect(await bench.time.until(bench.host.range(under('')))).toMatchObject({ count: 0n, revision: 3n });
    expect(values(await bench.time.until(bench.host.range(get('\0synod/x'))))).toEqual(['1']);
  });

  it('fails with the error of the state machine', async () => {
    const bench = await led();
    expect(await bench.time.until(codeOf(bench.host.put(put('a', '1', { lease: 9n }), 'client')))).toBe(
      'lease-not-found',
    );
    expect(await bench.time.until(codeOf(bench.host.compact(9n, false)))).toBe('future-revision');
  });
});

describe('a read', () => {
  it('at a member that lags waits until the member has applied all acknowledged writes', async () => {
    const bench = await led();
    const lagging = bench.member('n3');
    lagging.group.paused = true;
    await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    const stale = await lagging.host.range(get('a'), true);
    const fresh = lagging.host.range(get('a'));
    await bench.time.advance(1_000_000);
    await bench.resume('n3');
    expect([values(stale), values(await bench.time.until(fresh))]).toEqual([[], ['1']]);
  });

  it('at a member that does not catch up times out, and does not delay later reads', async () => {
    const bench = await led();
    bench.member('n3').group.paused = true;
    await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    expect(await bench.time.until(codeOf(bench.member('n3').host.range(get('a'))))).toBe('timed-out-apply');
    const later = bench.member('n3').host.range(get('a'));
    await bench.resume('n3');
    expect(values(await bench.time.until(later))).toEqual(['1']);
  });

  it('needs no leader if it is serializable', async () => {
    const bench = await led();
    await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    await bench.lead(undefined);
    expect(values(await bench.host.range(get('a'), true))).toEqual(['1']);
    expect(await bench.time.until(codeOf(bench.host.range(get('a'))))).toBe('timed-out');
  });

  it('in a transaction is not appended to the log', async () => {
    const bench = await led();
    await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    const request = txn([compare('a', 'value', 'equal', '1')], [get('a'), txn([], [under('')])]);
    expect(await bench.time.until(bench.member('n2').host.txn(request, 'client'))).toMatchObject({
      revision: 2n,
      succeeded: true,
      responses: [{ count: 1n }, { kind: 'txn', responses: [{ count: 1n }] }],
    });
    expect(bench.logLength).toBe(1);
    const future = txn([], [txn([], [get('a', { revision: 99n })])]);
    expect(await bench.time.until(codeOf(bench.host.txn(future, 'client')))).toBe('future-revision');
  });

  it('shares a round trip with all reads that arrived before the round started', async () => {
    const bench = await led();
    const first = bench.host.range(get('a'));
    await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    const second = [get('a'), rangeRequest(Buffer.from('a'), Buffer.alloc(0))].map((each) => bench.host.range(each));
    await bench.time.until(first);
    expect((await bench.time.until(Promise.all(second))).map(values)).toEqual([['1'], ['1']]);
  });
});

describe('a lease', () => {
  it('expires with its keys if nobody renews it', async () => {
    const bench = await led();
    const { id, ttlSeconds } = await bench.time.until(bench.member('n2').host.leases.grant(0n, 10n, 'client'));
    expect([id > 0n, ttlSeconds]).toEqual([true, 10n]);
    await bench.time.until(bench.host.put(put('a', '1', { lease: id }), 'client'));
    await bench.time.advance(8_000_000);
    expect(await bench.time.until(bench.member('n3').host.leases.timeToLive(id))).toMatchObject({
      revision: 2n,
      grantedSeconds: 10n,
      remainingSeconds: 2n,
      keys: [Buffer.from('a')],
    });
    expect(await bench.time.until(bench.member('n2').host.leases.keepAlive(id))).toMatchObject({
      revision: 2n,
      ttlSeconds: 10n,
    });
    await bench.time.advance(9_000_000);
    expect(values(await bench.host.range(get('a'), true))).toEqual(['1']);
    await bench.time.advance(2_000_000);
    expect(values(await bench.host.range(get('a'), true))).toEqual([]);
    // `keepAlive` and `timeToLive` report a missing lease in their results, not as an error.
    expect(await bench.time.until(bench.host.leases.keepAlive(id))).toMatchObject({ ttlSeconds: 0n });
    expect(await bench.time.until(bench.host.leases.timeToLive(id))).toMatchObject({ remainingSeconds: -1n });
  });

  it('has the remaining time from the log under a new leader', async () => {
    const bench = await led();
    const { id } = await bench.time.until(bench.host.leases.grant(0n, 20n, 'client'));
    await bench.time.advance(12_000_000);
    await bench.lead('n2');
    expect(await bench.time.until(bench.host.leases.timeToLive(id))).toMatchObject({ remainingSeconds: 10n });
    await bench.time.advance(11_000_000);
    expect(await bench.time.until(bench.host.leases.list())).toEqual([]);
  });

  it('can be revoked, can be listed, and can have an id chosen by its owner', async () => {
    const bench = await led();
    await bench.time.until(bench.host.leases.grant(77n, 60n, 'client'));
    expect(await bench.time.until(codeOf(bench.host.leases.grant(77n, 60n, 'client')))).toBe('lease-exists');
    expect(await bench.time.until(bench.member('n2').host.leases.list())).toEqual([77n]);
    await bench.time.until(bench.host.leases.revoke(77n));
    expect(await bench.time.until(codeOf(bench.host.leases.revoke(77n)))).toBe('lease-not-found');
  });
});

describe('a compaction', () => {
  it('is executed by the leader, and the caller can wait for its end', async () => {
    const bench = await led();
    for (let index = 0; index < 1_500; index++) await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    const before = bench.member('n2').store.size;
    await bench.time.until(bench.member('n2').host.compact(1_500n, true));
    expect([before, bench.member('n2').store.size]).toEqual([1_502, 4]);
    expect(await bench.time.until(codeOf(bench.host.range(get('a', { revision: 1_499n }))))).toBe('compacted');
  });

  it('lets the caller wait until its own member has removed the history', async () => {
    const bench = await led();
    for (const value of ['1', '2']) await bench.time.until(bench.host.put(put('a', value), 'client'));
    const { host, group } = bench.member('n2');
    group.paused = true;
    const outcome = codeOf(host.compact(3n, true));
    await bench.time.advance(10_000_000);
    expect(await outcome).toBe('timed-out-apply');
  });

  it('lets the caller wait beyond the time limit of requests, as long as it makes progress', async () => {
    const bench = await led(['n1']);
    for (let index = 0; index < 3_500; index++) void bench.host.put(put('a', '1'), 'client');
    await bench.time.advance(1_000);
    // Delay each of the four steps by three seconds.
    const { group } = bench.member('n1');
    const propose = group.propose.bind(group);
    group.propose = (command) => new Promise((resolve) => bench.time.after(3_000_000, () => resolve(propose(command))));
    const outcome = codeOf(bench.host.compact(3_500n, true));
    await bench.time.advance(15_000_000);
    expect(await outcome).toBe('done');
  });

  it('continues under the next leader', async () => {
    const bench = await led();
    for (let index = 0; index < 1_500; index++) await bench.time.until(bench.host.put(put('a', '1'), 'client'));
    const compacted = bench.host.compact(1_500n, false);
    await bench.time.until(compacted);
    await bench.lead('n3');
    await bench.time.advance(100_000);
    expect(bench.member('n1').store.size).toBe(4);
  });
});

it('background tasks are notified when their member starts and stops to lead', async () => {
  const bench = await led();
  await bench.lead('n2');
  expect(bench.leaderships).toEqual(['n1 leads', 'n1 follows', 'n2 leads']);
  expect([bench.member('n1').host.isLeader, bench.member('n2').host.isLeader, bench.host.hasLeader]).toEqual([
    false,
    true,
    true,
  ]);
});
