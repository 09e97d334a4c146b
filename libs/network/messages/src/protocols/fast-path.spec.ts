import type { Codec } from '@synod/runtime';
import * as fc from 'fast-check';
import { coordinatorProtocol, generalCoordinatorProtocol } from './coordinator-codec';
import type * as fastCommits from '../gen/fast/commits';
import type * as fastOutcomes from '../gen/fast/outcomes';
import * as fastRequests from '../gen/fast/storage-requests';
import * as fastResponses from '../gen/fast/storage-responses';
import type { CoordinatorRequest, CoordinatorResponse } from '../requests/coordinator';
import type { StorageRequest, StorageResponse } from '../storage/storage';
import { generalOracleProtocol, oracleProtocol } from './oracle-codec';
import { generalStorageProtocol, storageProtocol } from './storage-codec';
import { WireReader } from '../protobuf/wire-reader';

/** Names of the properties of `Value`, at any depth, that the generated type `Frequent` does not mention. */
type Unlisted<Value, Frequent> = Frequent extends Buffer | string | number | bigint | boolean | undefined
  ? never
  : Frequent extends readonly (infer Item)[]
    ? Unlisted<Extract<Value, readonly unknown[]>[number], Item>
    : Value extends unknown
      ? Frequent extends Value
        ? {
            [Name in keyof Value]-?: Name extends keyof Frequent ? Unlisted<Value[Name], Frequent[Name]> : Name;
          }[keyof Value]
        : never
      : never;

// The fast path would drop a new property. If this does not compile, add the property to tools/contracts/frequent-messages.mjs.
type None<Names extends never> = Names;
export type AllPropertiesAreListed = [
  None<Unlisted<StorageRequest, fastRequests.Frequent['body']>>,
  None<Unlisted<StorageResponse, fastResponses.Frequent['body']>>,
  None<Unlisted<CoordinatorRequest, fastCommits.Frequent['body']>>,
  None<Unlisted<CoordinatorResponse, fastOutcomes.Frequent['body']>>,
];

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
const conditional = fc.record({
  kind: kind('conditional'),
  key: bytes,
  checks: few(fc.record({ key: bytes, version: uint64 })),
  writes: few(
    mostly(
      fc.record({ key: bytes, value: fc.option(bytes, { nil: undefined }) }),
      fc.record({ key: bytes, value: bytes, ttlMs: uint32 }),
    ),
  ),
});
const mutation = mostly(
  fc.oneof(put, conditional),
  fc.oneof(
    fc.record({ kind: kind('put'), key: bytes, value: bytes, ttlMs: uint32 }),
    fc.record({ kind: kind('put'), key: bytes, value: bytes, deadline: uint64 }),
    fc.record({ kind: kind('increment'), key: bytes, by: fc.integer(), reportDeadline: fc.constant(true as const) }),
    fc.record({ kind: kind('delete-if-exists'), key: bytes }),
    conditional.map((write) => ({ ...write, follows: true as const })),
  ),
);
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
  reads: few(
    fc.record({ key: bytes, version: uint64, live: fc.constant(true as const) }, { requiredKeys: ['key', 'version'] }),
  ),
  writes: few(write),
  ranges: mostly(fc.constant([]), few(fc.record({ start: bytes, end: bytes, readTs: uint64 }))),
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
const value = mostly(
  fc.record(
    { value: fc.option(bytes, { nil: undefined }), version: uint64, deadline: uint64 },
    { requiredKeys: ['value', 'version'] },
  ),
  kind('locked'),
);
const result = mostly(
  fc.record({ outcome: mostly(kind('written'), kind('mismatch')), number: fc.constant(0) }),
  fc.record({ outcome: kind('written'), number: fc.nat(1), deadline: uint64 }),
);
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

function agreesWithGeneral<T>(
  name: string,
  fast: Codec<T>,
  general: Codec<T>,
  batches: fc.Arbitrary<NoInfer<T>[]>,
): void {
  it(`the fast path and the general codec read each other's ${name} alike`, async () => {
    await fc.assert(
      fc.property(batches, (batch) => {
        const expected = general.decode(general.encode(batch));
        expect(general.decode(fast.encode(batch))).toEqual(expected);
        expect(fast.decode(general.encode(batch))).toEqual(expected);
      }),
    );
  });

  it(`the fast path reads damaged ${name} as the general codec does, or rejects them`, async () => {
    await fc.assert(
      fc.property(batches, fc.nat(), fc.nat(255), (batch, at, byte) => {
        const encoded = Buffer.from(fast.encode(batch));
        encoded[at % encoded.length] = byte;
        const decoded = outcomeOf(fast, encoded);
        if (decoded !== 'rejected') expect(decoded).toEqual(outcomeOf(general, encoded));
      }),
      { numRuns: 300 },
    );
  });
}

const [storage, generalStorage] = [storageProtocol(), generalStorageProtocol()];
const [oracle, generalOracle] = [oracleProtocol(), generalOracleProtocol()];
const timestamps = { kind: kind('timestamps'), count: uint32 };
agreesWithGeneral('storage requests', storage.up, generalStorage.up, requests(request));
agreesWithGeneral('storage responses', storage.down, generalStorage.down, responses(response));
const [coordinator, generalCoordinator] = [coordinatorProtocol(), generalCoordinatorProtocol()];
const commit = fc.record({ kind: kind('commit'), ...work });
agreesWithGeneral('commits', coordinator.up, generalCoordinator.up, requests(commit));
agreesWithGeneral('outcomes', coordinator.down, generalCoordinator.down, responses(outcome));
agreesWithGeneral('timestamp requests', oracle.up, generalOracle.up, requests(fc.record(timestamps)));
agreesWithGeneral(
  'timestamps',
  oracle.down,
  generalOracle.down,
  responses(fc.record({ ...timestamps, first: uint64 })),
);

it('the fast path reads the gets, puts and answers of a release that has only the general codecs', () => {
  const key = Buffer.from('k');
  const asked = generalStorage.up.encode([
    { id: 1, body: { kind: 'get', shard: 0, keys: [key], wait: false } },
    {
      id: 2,
      body: {
        kind: 'mutate',
        shard: 1,
        session: 5n,
        sequence: 1,
        mutations: [
          { kind: 'put', key, value: key },
          { kind: 'conditional', key, checks: [{ key, version: 0n }], writes: [{ key, value: undefined }] },
        ],
        wait: false,
      },
    },
  ]);
  const answered = generalStorage.down.encode([
    { id: 1, body: { kind: 'got', values: [{ value: key, version: 6n }] } },
    { id: 2, body: { kind: 'mutated', firstTs: 7n, results: [{ outcome: 'written', number: 0 }] } },
  ]);
  expect(fastRequests.read(WireReader.of(asked))).toHaveLength(2);
  expect(fastResponses.read(WireReader.of(answered))).toHaveLength(2);
});
