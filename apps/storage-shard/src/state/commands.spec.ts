import * as fc from 'fast-check';
import { decodeCommand, encodeCommand, type ShardCommand } from './commands';

const ts = fc.bigInt({ min: 0n, max: (1n << 63n) - 1n });
const attemptNumber = fc.integer({ min: 1, max: 0xffff_ffff });
const shard = fc.integer({ min: 0, max: 0xffff });
const handle = fc.record({
  id: fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes).toString('hex')),
  anchor: shard,
});
const key = fc.uint8Array({ minLength: 1, maxLength: 1024 }).map((bytes) => Buffer.from(bytes).toString('latin1'));
const value = fc.option(
  fc.uint8Array({ maxLength: 200 }).map((bytes) => Buffer.from(bytes)),
  { nil: undefined },
);
const decision = fc.oneof(
  fc.record({ state: fc.constant('committed' as const), attempt: attemptNumber, commitTs: ts }),
  fc.record({ state: fc.constant('aborted' as const), attempt: attemptNumber }),
);
const work = fc.record({
  attempt: fc.record({ txn: handle, attempt: attemptNumber, priority: ts }),
  reads: fc.array(fc.record({ key, version: ts }), { maxLength: 5 }),
  writes: fc.array(fc.record({ key, value }), { maxLength: 5 }),
});
const command: fc.Arbitrary<ShardCommand> = fc.oneof(
  fc
    .tuple(work, fc.array(fc.record({ start: key, end: key }), { maxLength: 2 }))
    .map(([keys, ranges]) => ({ kind: 'prepare' as const, work: { ...keys, ranges } })),
  fc.record({ kind: fc.constant('stamped-prepare' as const), work, prepTs: ts }),
  fc.record({ kind: fc.constant('commit-one-phase' as const), work, commitTs: ts }),
  fc.record({ kind: fc.constant('commit-one-phase' as const), work, commitTs: ts, otherShards: fc.array(shard) }),
  fc.record({
    kind: fc.constant('decide' as const),
    txn: handle,
    proposal: decision,
    participants: fc.array(shard, { maxLength: 5 }),
  }),
  fc.record({ kind: fc.constant('resolve' as const), txn: handle, outcome: decision }),
);

it('the extended mutations of store version 6 keep their bytes', () => {
  const key = Buffer.from('k');
  const mutations = [
    { kind: 'delete-if-exists', key },
    { kind: 'increment', key, by: 2, deadline: 9n, reportDeadline: true },
  ] as const;
  const batch = { session: 3n, sequence: 4, mutations };
  const original = { kind: 'mutate', batch, firstTs: 1n, sessionExpiryTs: 2n } as const;
  const frozen =
    '0900000000000000010000000000000002000000000000000300000004020e016b0f00000000000000091003016b0000000000000002';
  expect(encodeCommand(original).toString('hex')).toBe(frozen);
  expect(decodeCommand(Buffer.from(frozen, 'hex'))).toEqual(original);
});

describe('commands', () => {
  it('come back from their bytes as they were, and always as the same bytes', async () => {
    await fc.assert(
      fc.property(command, (original) => {
        const bytes = encodeCommand(original);
        expect(decodeCommand(bytes)).toEqual(original);
        expect(encodeCommand(original)).toEqual(bytes);
      }),
    );
  });

  it('are refused when cut short or followed by anything', async () => {
    await fc.assert(
      fc.property(command, fc.nat(), (original, at) => {
        const bytes = encodeCommand(original);
        expect(() => decodeCommand(bytes.subarray(0, at % bytes.length))).toThrow(/damaged|later release/);
        expect(() => decodeCommand(Buffer.concat([bytes, Buffer.of(0)]))).toThrow('damaged');
      }),
    );
  });

  it('of a later release stop the node and say so', () => {
    expect(() => decodeCommand(Buffer.of(200))).toThrow(
      'shard command kind 200 is not known here: it was written by a later release',
    );
  });

  // Logs on disk contain commands in this encoding, so the encoding must never change.
  it('have these bytes', () => {
    const txn = { id: '000102030405060708090a0b0c0d0e0f', anchor: 7 };
    const resolve = encodeCommand({
      kind: 'resolve',
      txn,
      outcome: { state: 'committed', attempt: 2, commitTs: 258n },
    });
    expect(resolve.toString('hex')).toBe('08000102030405060708090a0b0c0d0e0f000701000000020000000000000102');
    const prepare = encodeCommand({
      kind: 'stamped-prepare',
      prepTs: 5n,
      work: {
        attempt: { txn, attempt: 1, priority: 3n },
        reads: [{ key: 'r', version: 2n }],
        writes: [
          { key: 'w', value: Buffer.from('x') },
          { key: 'd', value: undefined },
        ],
      },
    });
    expect(prepare.toString('hex')).toBe(
      [
        '05' + '0000000000000005',
        '000102030405060708090a0b0c0d0e0f' + '0007' + '00000001' + '0000000000000003',
        '00000001' + '0001' + '72' + '0000000000000002',
        '00000002' + '0001' + '77' + '01' + '00000001' + '78' + '0001' + '64' + '00',
      ].join(''),
    );
    const commit = encodeCommand({
      kind: 'commit-one-phase',
      commitTs: 5n,
      work: { attempt: { txn, attempt: 1, priority: 3n }, reads: [], writes: [] },
      otherShards: [2, 258],
    });
    expect(commit.toString('hex')).toBe(
      [
        '1f' + '0000000000000005',
        '000102030405060708090a0b0c0d0e0f' + '0007' + '00000001' + '0000000000000003',
        '00000000' + '00000000',
        '0002' + '0002' + '0102',
      ].join(''),
    );
    // Release 0.1 wrote the same fields behind other first bytes.
    expect(decodeCommand(Buffer.from(resolve).fill(4, 0, 1))).toEqual(decodeCommand(resolve));
    expect(decodeCommand(Buffer.from(prepare).fill(1, 0, 1))).toEqual(decodeCommand(prepare));
  });
});

it('a live check and a successor have these bytes in storage folder 7', () => {
  const attempt = { txn: { id: '0'.repeat(32), anchor: 7 }, attempt: 1, priority: 3n };
  const work = { attempt, reads: [{ key: 'r', version: 2n, live: true }], writes: [], ranges: [] } as const;
  const successor = { kind: 'conditional', key: Buffer.from('k'), checks: [], writes: [], follows: true } as const;
  const batch = { session: 1n, sequence: 2, mutations: [successor] };
  const commands = [
    { kind: 'prepare', work },
    { kind: 'mutate', batch, firstTs: 4n, sessionExpiryTs: 3n },
  ] as const;
  const encoded = commands.map(encodeCommand);
  expect(encoded[0]?.toString('hex')).toContain('00000001' + '8001' + '72' + '0000000000000002');
  expect(encoded[1]?.toString('hex')).toContain('00000002' + '01' + '0d' + '0c' + '016b' + '0000');
  expect(encoded.map(decodeCommand)).toEqual(commands);
});
