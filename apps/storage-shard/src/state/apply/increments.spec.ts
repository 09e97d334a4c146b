import { LOGICAL_BITS } from '@synod/metadata';
import { committed, handleOf, onePhaseOf, prepareOf, resolveOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import { decodeCommand, encodeCommand, encodedMutationsOf } from '../commands';
import { decodeIntent, encodeIntent } from '../rows/row-codec';

const KEY = Buffer.from('0/n');

let bench: ShardBench;
beforeEach(() => (bench = new ShardBench(2)));

const adding = <R>(request: R, by: number) => ({ ...request, writes: [{ key: KEY, value: undefined, by }] });
const stored = () => bench.successor(0).stateMachine.rows.newest(KEY);

function put(value: string, ttlMs?: number) {
  const mutations = [{ kind: 'put', key: KEY, value: Buffer.from(value), ttlMs }] as const;
  return bench.ask({ kind: 'mutate', shard: 0, session: bench.now(), sequence: 1, mutations, wait: false });
}

describe('an increment in a transaction', () => {
  it('commits beside other increments of its key, and once for each attempt', async () => {
    const commits = Array.from({ length: 50 }, (_, index) => adding(onePhaseOf(0, { txn: `t${index}` }), index));
    const answers = await bench.time.until(Promise.all([...commits, ...commits].map((each) => bench.send(each))));
    for (const answer of answers) expect(answer).toMatchObject({ record: { state: 'committed' } });
    expect(stored()?.value?.toString()).toBe('1225');
  });

  it('keeps the deadline of its key, at the anchor and at another participant', async () => {
    await put('5', 60_000);
    const deadline = (stored()?.version ?? 0n) + (60_000n << LOGICAL_BITS);
    await bench.ask(adding(onePhaseOf(0, { txn: 'a' }), 2));
    await bench.ask(adding(prepareOf(0, { txn: 'b', anchor: 1 }), -10));
    await bench.failOver(0);
    await bench.ask(resolveOf(0, handleOf('b', 1), committed(bench.now())));
    expect(stored()).toMatchObject({ value: Buffer.from('-3'), deadline });
  });

  it.each([
    ['text', 'is not a decimal integer'],
    [String(Number.MAX_SAFE_INTEGER), 'would exceed'],
  ])('of the value %s writes nothing, even if a late copy finds a counter', async (value, message) => {
    await put(value);
    const counted = adding(onePhaseOf(0, { txn: 'a' }), 1);
    const commit = { ...counted, writes: [{ key: Buffer.from('0/m'), value: KEY }, ...counted.writes] };
    await expect(bench.ask(commit)).rejects.toThrow(message);
    await expect(bench.ask(adding(prepareOf(0, { txn: 'b', anchor: 1 }), 1))).rejects.toThrow(message);
    expect(bench.host(0).stateMachine.locks.isEmpty).toBe(true);
    await put('1');
    expect(await bench.ask(commit)).toMatchObject({ record: { state: 'aborted' } });
    expect(bench.host(0).stateMachine.rows.newest(Buffer.from('0/m'))).toBeUndefined();
  });
});

describe('the formats of store version 4 never change:', () => {
  const attempt = { txn: handleOf('t', 1), attempt: 2, priority: 3n };
  const ATTEMPT = '74000000000000000000000000000000' + '0001' + '00000002' + '0000000000000003';

  it('an increment in a command', () => {
    const work = { attempt, reads: [], writes: [{ key: 'k', value: -2 }], ranges: [] };
    const bytes = Buffer.from(`0a${ATTEMPT}000000000000000100016b02fffffffffffffffe00`, 'hex');
    expect(encodeCommand({ kind: 'prepare', work })).toEqual(bytes);
    expect(decodeCommand(bytes)).toEqual({ kind: 'prepare', work });
  });

  it('an intent with a deadline', () => {
    const intent = { lock: { ...attempt, prepTs: 4n }, value: Buffer.from('7'), deadline: 9n };
    const bytes = Buffer.from(`${ATTEMPT}00000000000000040100000001370000000000000009`, 'hex');
    expect(encodeIntent(intent.lock, intent.value, intent)).toEqual(bytes);
    expect(decodeIntent(bytes)).toEqual(intent);
  });

  it('a time to live and a deadline in a command', () => {
    const writes = [
      { key: 'k', value: { ttlMs: 5, change: 1 } },
      { key: 'l', value: { deadline: 9n, change: Buffer.from('7') } },
    ];
    const work = { attempt, reads: [], writes, ranges: [] };
    const [first, second] = ['00016b030000000000000005020000000000000001', '00016c040000000000000009010000000137'];
    const bytes = Buffer.from(`0a${ATTEMPT}0000000000000002${first}${second}00`, 'hex');
    expect(encodeCommand({ kind: 'prepare', work })).toEqual(bytes);
    expect(decodeCommand(bytes)).toEqual({ kind: 'prepare', work });
  });

  it('an intent with a time to live', () => {
    const intent = { lock: { ...attempt, prepTs: 4n }, value: Buffer.from('7'), ttlMs: 5 };
    const bytes = Buffer.from(`${ATTEMPT}000000000000000401000000013700000000000000000000000000000005`, 'hex');
    expect(encodeIntent(intent.lock, intent.value, intent)).toEqual(bytes);
    expect(decodeIntent(bytes)).toEqual(intent);
  });

  it('a renewal', () => {
    const batch = { session: 1n, sequence: 1, mutations: [{ kind: 'renew', key: KEY, ttlMs: 7 }] } as const;
    const command = { kind: 'mutate', batch, firstTs: 2n, sessionExpiryTs: 0n } as const;
    expect(encodedMutationsOf(encodeCommand(command))).toEqual(Buffer.from('010500000000000000070603302f6e', 'hex'));
    expect(decodeCommand(encodeCommand(command))).toEqual(command);
  });

  it('claimed keys before a batch, whose checksum they leave alone', () => {
    const batch = { session: 1n, sequence: 1, mutations: [{ kind: 'put', key: KEY, value: KEY }] } as const;
    const command = { kind: 'mutate', batch, firstTs: 2n, sessionExpiryTs: 0n } as const;
    const bytes = Buffer.concat([Buffer.from('2801016b', 'hex'), encodeCommand(command)]);
    expect(encodeCommand({ ...command, claimed: ['k'] })).toEqual(bytes);
    expect(decodeCommand(bytes)).toEqual({ ...command, claimed: ['k'] });
    expect(encodedMutationsOf(bytes)).toEqual(encodedMutationsOf(encodeCommand(command)));
  });
});
