import type { Codec } from '@synod/runtime';
import fc from 'fast-check';
import { coordinatorProtocol, generatedCoordinatorProtocol } from './coordinator-codec';
import { FREQUENT_REQUESTS, FREQUENT_RESPONSES } from './frequent-requests';
import { generatedOracleProtocol, oracleProtocol } from './oracle-codec';
import { generatedStorageProtocol, storageProtocol } from './storage-codec';
import { WireReader } from './wire-reader';

const uint32 = fc.integer({ min: 0, max: 2 ** 32 - 1 });
const uint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const bytes = fc.uint8Array({ maxLength: 200, size: 'max' }).map((array) => Buffer.from(array));
const few = <T>(each: fc.Arbitrary<T>): fc.Arbitrary<T[]> => fc.array(each, { maxLength: 3 });
const kind = <K extends string>(name: K): fc.Arbitrary<K> => fc.constant(name);
const rarely = <T>(each: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.oneof({ weight: 9, arbitrary: fc.constant(undefined) }, { weight: 1, arbitrary: each });
const mostly = <A, B>(frequent: fc.Arbitrary<A>, rare: fc.Arbitrary<B>): fc.Arbitrary<A | B> =>
  fc.oneof({ weight: 9, arbitrary: frequent }, { weight: 1, arbitrary: rare });

const put = fc.record({ kind: kind('put'), key: bytes, value: mostly(bytes, fc.constant(undefined)) });
const mutation = mostly(put, fc.record({ kind: kind('put'), key: bytes, value: bytes, ttlMs: uint32 }));
const attested = fc.option(fc.constant(true as const), { nil: undefined });
const ballot = { round: fc.maxSafeNat(), replica: uint32 };
const lead = fc.option(fc.record({ ...ballot, attesters: few(uint32) }), { nil: undefined });
const head = { shard: uint32, wait: fc.boolean() };
const txn = fc.record({ id: fc.string({ unit: 'binary' }), anchor: uint32 });
const write = mostly(
  fc.record({ key: bytes, value: mostly(bytes, fc.constant(undefined)) }),
  fc.record({ key: bytes, value: fc.constant(undefined), by: fc.integer() }),
);
const work = {
  attempt: fc.record({ txn, attempt: uint32, priority: uint64 }),
  reads: few(fc.record({ key: bytes, version: uint64 })),
  writes: few(write),
  ranges: mostly(fc.constant([]), few(fc.record({ start: bytes, end: bytes, readTs: uint64, rowCount: uint32 }))),
};
const vote = { shard: uint32, alone: fc.boolean(), ...work };
const decision = fc.oneof(
  fc.record({ state: kind('committed'), attempt: uint32, commitTs: uint64 }),
  fc.record({ state: kind('aborted'), attempt: uint32 }),
);
const request = fc.oneof(
  fc.record({ kind: kind('read'), shard: uint32, keys: few(bytes), readTs: uint64, attested }),
  fc.record({ kind: kind('attest'), shard: fc.constant(0), shards: few(uint32) }),
  fc.record({ kind: kind('prepare'), ...vote }),
  fc.record({ kind: kind('commit-one-phase'), ...vote, afterTs: uint64, otherShards: few(uint32) }),
  fc.record({ kind: kind('resolve'), shard: uint32, txn, outcome: decision }),
  fc.record({ kind: kind('get'), ...head, keys: few(bytes), attested }),
  fc.record({ kind: kind('mutate'), ...head, session: uint64, sequence: uint32, mutations: few(mutation) }),
);
const value = mostly(fc.record({ value: fc.option(bytes, { nil: undefined }), version: uint64 }), kind('locked'));
const result = fc.record({ outcome: mostly(kind('written'), kind('mismatch')), number: fc.constant(0) });
const error = fc.constant({ kind: 'error', error: { kind: 'overloaded', message: 'back off' } } as const);
const version = { value: fc.option(bytes, { nil: undefined }), version: uint64 };
const outcome = fc.record({
  kind: kind('outcome'),
  outcome: decision,
  conflict: mostly(fc.constant(false), fc.constant(true)),
  reason: mostly(kind(''), kind('changed')),
  key: rarely(bytes),
});
const response = fc.oneof(
  fc.record({
    kind: kind('read'),
    lead,
    values: few(mostly(fc.record(version), fc.record({ ...version, claimed: fc.constant(true as const) }))),
  }),
  fc.record({ kind: kind('prepared'), prepTs: uint64 }),
  fc.record({ kind: kind('record'), record: mostly(decision, fc.record({ state: kind('none') })) }),
  fc.record({ kind: kind('resolved') }),
  fc.record({ kind: kind('got'), values: few(value), lead }),
  fc.record({
    kind: kind('attestations'),
    attestations: few(fc.record({ shard: uint32, attester: uint32, ...ballot })),
  }),
  fc.record({ kind: kind('mutated'), firstTs: uint64, results: few(result) }),
);

const requests = <T>(body: fc.Arbitrary<T>) =>
  few(
    fc.record({
      id: uint32,
      body,
      clusterId: fc.option(fc.string({ unit: 'binary' }), { nil: undefined }),
      traceparent: rarely(kind('00-1')),
    }),
  );
const responses = <T>(body: fc.Arbitrary<T>) => few(fc.record({ id: uint32, body: mostly(body, error) }));

/** Returns the decoded batch, or `rejected`. */
function outcomeOf<T>(codec: Codec<T>, encoded: Uint8Array): T[] | 'rejected' {
  try {
    return codec.decode(encoded);
  } catch {
    return 'rejected';
  }
}

function agreesWithGenerated<T>(
  name: string,
  direct: Codec<T>,
  generated: Codec<T>,
  batches: fc.Arbitrary<NoInfer<T>[]>,
): void {
  it(`hand-written and generated code read each other's ${name} alike`, () => {
    fc.assert(
      fc.property(batches, (batch) => {
        const expected = generated.decode(generated.encode(batch));
        expect(generated.decode(direct.encode(batch))).toEqual(expected);
        expect(direct.decode(generated.encode(batch))).toEqual(expected);
      }),
    );
  });

  it(`hand-written code reads damaged ${name} as the generated code does, or rejects them`, () => {
    fc.assert(
      fc.property(batches, fc.nat(), fc.nat(255), (batch, at, byte) => {
        const encoded = Buffer.from(direct.encode(batch));
        encoded[at % encoded.length] = byte;
        const decoded = outcomeOf(direct, encoded);
        if (decoded !== 'rejected') expect(decoded).toEqual(outcomeOf(generated, encoded));
      }),
      { seed: 1, numRuns: 300 },
    );
  });
}

const [storage, generatedStorage] = [storageProtocol(), generatedStorageProtocol()];
const [oracle, generatedOracle] = [oracleProtocol(), generatedOracleProtocol()];
const timestamps = { kind: kind('timestamps'), count: uint32 };
agreesWithGenerated('storage requests', storage.up, generatedStorage.up, requests(request));
agreesWithGenerated('storage responses', storage.down, generatedStorage.down, responses(response));
const [coordinator, generatedCoordinator] = [coordinatorProtocol(), generatedCoordinatorProtocol()];
const commit = fc.record({ kind: kind('commit'), ...work });
agreesWithGenerated('commits', coordinator.up, generatedCoordinator.up, requests(commit));
agreesWithGenerated('outcomes', coordinator.down, generatedCoordinator.down, responses(outcome));
agreesWithGenerated('timestamp requests', oracle.up, generatedOracle.up, requests(fc.record(timestamps)));
agreesWithGenerated(
  'timestamps',
  oracle.down,
  generatedOracle.down,
  responses(fc.record({ ...timestamps, first: uint64 })),
);

it('hand-written code reads the gets, puts and answers of a release that has only generated code', () => {
  const key = Buffer.from('k');
  const asked = generatedStorage.up.encode([
    { id: 1, body: { kind: 'get', shard: 0, keys: [key], wait: false } },
    {
      id: 2,
      body: {
        kind: 'mutate',
        shard: 1,
        session: 5n,
        sequence: 1,
        mutations: [{ kind: 'put', key, value: key }],
        wait: false,
      },
    },
  ]);
  const answered = generatedStorage.down.encode([
    { id: 1, body: { kind: 'got', values: [{ value: key, version: 6n }] } },
    { id: 2, body: { kind: 'mutated', firstTs: 7n, results: [{ outcome: 'written', number: 0 }] } },
  ]);
  expect(FREQUENT_REQUESTS.read(WireReader.of(asked))).toHaveLength(2);
  expect(FREQUENT_RESPONSES.read(WireReader.of(answered))).toHaveLength(2);
});
