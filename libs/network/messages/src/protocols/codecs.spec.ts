import type { Codec } from '@synod/runtime';
import { coordinatorProtocol } from './coordinator-codec';
import { oracleProtocol } from './oracle-codec';
import type { Numbered } from '@synod/runtime';
import { storageProtocol } from './storage-codec';
import type { CoordinatorRequest, CoordinatorResponse } from '../requests/coordinator';
import type { TimestampRequest, TimestampResponse } from '../requests/oracle';
import type { StorageRequest, StorageResponse } from '../storage/storage';

const TS = (1n << 62n) + 5n;
const KEY = Buffer.from('k');
const txn = { id: '0123456789abcdef0123456789abcdef', anchor: 63 };
const attempt = { txn, attempt: 2, priority: TS };
const committed = { state: 'committed', attempt: 2, commitTs: TS } as const;
const aborted = { state: 'aborted', attempt: 1 } as const;
const work = {
  shard: 7,
  alone: true,
  ranges: [{ start: Buffer.from('{a}'), end: Buffer.from('{a~'), readTs: TS }],
  attempt,
  reads: [
    { key: Buffer.from([0, 255]), version: 0n },
    { key: Buffer.from('k'), version: TS },
  ],
  writes: [
    { key: Buffer.from('k'), value: Buffer.alloc(0) },
    { key: Buffer.from('gone'), value: undefined },
    { key: Buffer.from('counter'), value: undefined, by: -Number.MAX_SAFE_INTEGER },
    { key: Buffer.from('same'), value: undefined, by: 0 },
  ],
};
const error = { kind: 'error', error: { kind: 'not-leader', message: 'ask n2', hint: 'n2:1' } } as const;

const storageRequests: StorageRequest[] = [
  { kind: 'read', shard: 0, keys: [Buffer.from('a')], readTs: TS, probesWrite: true },
  { kind: 'read', shard: 0, keys: [], readTs: 0n, probesWrite: true },
  { kind: 'read', shard: 0, keys: [Buffer.from('a'), Buffer.from([0])], readTs: TS },
  {
    kind: 'survey',
    shard: 1,
    start: Buffer.from('a'),
    end: Buffer.from('b'),
    limit: 10,
    pieceBytes: Number.MAX_SAFE_INTEGER,
  },
  { kind: 'scan', shard: 1, start: Buffer.from('a'), end: Buffer.from('b'), limit: 10, readTs: TS, packed: true },
  { kind: 'scan', shard: 1, start: Buffer.from('a'), end: Buffer.from('b'), limit: 10, readTs: TS },
  {
    kind: 'list',
    shard: 1,
    otherShards: [0, 9],
    start: KEY,
    end: Buffer.alloc(0),
    limit: 10,
    readTs: TS,
    reverse: true,
    keysOnly: true,
  },
  {
    kind: 'changes',
    shard: 1,
    otherShards: [0, 9],
    keys: { key: KEY, isPrefix: true },
    afterTs: TS,
    throughTs: TS + 1n,
    keysOnly: true,
  },
  {
    kind: 'claim',
    shard: 1,
    priority: TS,
    attempt: 2,
    claims: [
      { key: KEY, shared: true },
      { key: KEY, end: KEY, shared: false },
    ],
    leaseMs: 9,
    wait: true,
  },
  { kind: 'release', shard: 1, priority: TS, attempt: 2 },
  { kind: 'prepare', ...work },
  { kind: 'commit-one-phase', afterTs: TS, ...work },
  { kind: 'commit-one-phase', afterTs: TS, otherShards: [0, 9], ...work },
  { kind: 'decide', shard: 63, txn, proposal: committed },
  { kind: 'decide', shard: 63, txn, proposal: aborted },
  { kind: 'hold', shard: 0, readTs: TS },
  { kind: 'raise-floor', shard: 2, safePoint: TS, horizon: TS - 1n, clockTs: TS + 1n, cutoverTs: TS - 2n },
  { kind: 'status', shard: 63, txn },
  { kind: 'resolve', shard: 3, txn, outcome: aborted },
];

const storageResponses: StorageResponse[] = [
  {
    kind: 'read',
    values: [
      { value: Buffer.alloc(0), version: TS },
      { value: undefined, version: 0n, claimed: true },
    ],
  },
  { kind: 'scan', rows: [{ key: Buffer.from('k'), value: Buffer.from('v'), version: TS }], more: true },
  {
    kind: 'listed',
    behind: true,
    rows: [
      { key: KEY, value: KEY, version: TS, deadline: TS + 1n },
      { key: KEY, value: Buffer.alloc(0), version: 1n },
    ],
    resume: KEY,
    skippedShards: [0],
  },
  { kind: 'listed', rows: [], resume: undefined, skippedShards: [] },
  {
    kind: 'changes',
    changes: [
      { key: KEY, value: undefined, version: 1n },
      { key: KEY, value: Buffer.alloc(0), version: TS, deadline: TS + 1n },
    ],
    completeTs: TS,
    skippedShards: [3],
  },
  { kind: 'claimed', granted: true },
  { kind: 'released' },
  { kind: 'conflict', reason: 'k has changed', final: false, key: KEY },
  { kind: 'prepared', prepTs: TS },
  { kind: 'conflict', reason: 'k is locked', final: true },
  { kind: 'record', record: { state: 'none' } },
  { kind: 'record', record: committed },
  { kind: 'held', leaseMs: 3_000 },
  { kind: 'digest', hash: 1n, snapshotThrough: 0 },
  { kind: 'digest', hash: 2n ** 64n - 1n, snapshotThrough: 7 },
  { kind: 'floor', safePoint: TS, settledTs: TS - 1n, idle: true, cutoverTs: TS - 2n },
  { kind: 'resolved' },
  { kind: 'packed', rows: Buffer.from('rows'), resume: Buffer.from('next') },
  { kind: 'packed', rows: Buffer.alloc(0), resume: undefined },
  { kind: 'surveyed', pieces: [{ start: Buffer.from('a'), bytes: 2 ** 40 }] },
  error,
];

const coordinatorRequests: CoordinatorRequest[] = [
  { kind: 'begin' },
  { kind: 'commit', attempt, reads: work.reads, ranges: work.ranges, writes: work.writes },
  { kind: 'outcome', txn, attempt: 3 },
];

const coordinatorResponses: CoordinatorResponse[] = [
  { kind: 'begun', readTs: TS },
  { kind: 'outcome', outcome: committed, conflict: false, reason: '' },
  { kind: 'outcome', outcome: aborted, conflict: true, reason: 'locked', key: KEY },
  error,
];

const oracleRequests: TimestampRequest[] = [{ kind: 'timestamps', count: 262_144 }];
const oracleResponses: TimestampResponse[] = [{ kind: 'timestamps', first: TS, count: 3 }, error];

function roundTrip<T>(codec: Codec<Numbered<T>>, bodies: readonly T[]): T[] {
  const batch = bodies.map((body, index) => ({ id: index + 1, body }));
  const decoded = codec.decode(codec.encode(batch));
  expect(decoded.map(({ id }) => id)).toEqual(batch.map(({ id }) => id));
  return decoded.map(({ body }) => body);
}

describe('codecs', () => {
  it('every storage message survives encoding and decoding', () => {
    const { up, down } = storageProtocol();
    expect(roundTrip(up, storageRequests)).toEqual(storageRequests);
    expect(roundTrip(down, storageResponses)).toEqual(storageResponses);
  });

  it('every coordinator message survives encoding and decoding', () => {
    const { up, down } = coordinatorProtocol();
    expect(roundTrip(up, coordinatorRequests)).toEqual(coordinatorRequests);
    expect(roundTrip(down, coordinatorResponses)).toEqual(coordinatorResponses);
  });

  it('every oracle message survives encoding and decoding', () => {
    const { up, down } = oracleProtocol();
    expect(roundTrip(up, oracleRequests)).toEqual(oracleRequests);
    expect(roundTrip(down, oracleResponses)).toEqual(oracleResponses);
  });

  it('decoded bytes are Buffers, whatever kind of bytes is decoded', () => {
    const { down } = storageProtocol();
    const bytes = new Uint8Array(down.encode([{ id: 1, body: storageResponses[1] as StorageResponse }]));
    const [decoded] = down.decode(bytes);
    expect(decoded?.body.kind === 'scan' && Buffer.isBuffer(decoded.body.rows[0]?.key)).toBe(true);
  });

  it('invalid bytes are rejected', () => {
    expect(() => storageProtocol().up.decode(Buffer.from([0xff, 0xff, 0xff]))).toThrow();
  });
});

describe('trace context', () => {
  const traceparent = '00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01';

  it.each<[string, Codec<Numbered<unknown>>, unknown]>([
    ['storage', storageProtocol().up, { kind: 'hold', shard: 1, readTs: TS }],
    ['coordinator', coordinatorProtocol().up, { kind: 'begin' }],
    ['oracle', oracleProtocol().up, { kind: 'timestamps', count: 1 }],
  ])('each %s request of a batch keeps its own traceparent', (_name, codec, body) => {
    const batch = [
      { id: 1, body },
      { id: 2, body, traceparent },
      { id: 3, body },
    ];
    expect(codec.decode(codec.encode(batch))).toEqual(batch);
  });

  it('an untraced request has no byte for tracing', () => {
    const bytes = oracleProtocol().up.encode([
      { id: 1, body: { kind: 'timestamps', count: 2 }, traceparent: undefined },
    ]);
    expect(Buffer.from(bytes).toString('hex')).toBe('0a0408011002');
  });
});
