import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { SCHEMA_JSON } from '../gen/schema';
import type { MessageTypes } from '../gen/types';
import { messageCodec } from './message-codec';
import { messageType } from './schema';
import { wireInt64 } from './wire-int64';

const DEPTH_MAX = 2;
const CONVERSION = { longs: String, enums: String, defaults: true, oneofs: true };

/** Returns small and large 64-bit integers, as strings, numbers and `Long` objects. */
function anyInt64(min: bigint): fc.Arbitrary<unknown> {
  const value = fc
    .tuple(fc.bigInt(min, min + 2n ** 64n - 1n), fc.bigInt(0n, 64n))
    .map(([bits, shift]) => bits >> shift);
  return fc.oneof(value.map(String), value.map(wireInt64));
}

const SCALARS: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  double: fc.double(),
  bool: fc.boolean(),
  int32: fc.integer(),
  uint32: fc.nat(2 ** 32 - 1),
  int64: anyInt64(-(2n ** 63n)),
  sint64: anyInt64(-(2n ** 63n)),
  uint64: anyInt64(0n),
  string: fc.string({ unit: fc.constantFrom('a', 'ä', '€', '😀'), maxLength: 50, size: 'max' }),
  bytes: fc.uint8Array(),
};

function anyValue(field: protobuf.Field, depth: number): fc.Arbitrary<unknown> {
  const { resolvedType } = field.resolve();
  if (resolvedType instanceof protobuf.Type) return anyMessage(resolvedType, depth + 1);
  if (resolvedType instanceof protobuf.Enum) return fc.constantFrom(...Object.keys(resolvedType.values));
  const scalar = SCALARS[field.type];
  if (scalar === undefined)
    throw new Error(`${field.fullName}: add the type ${field.type} to WireWriter and to this test`);
  return scalar;
}

function anyMessage(type: protobuf.Type, depth: number): fc.Arbitrary<object> {
  const fields = (depth < DEPTH_MAX ? type.fieldsArray : []).map((field): [string, fc.Arbitrary<unknown>] => {
    const value = anyValue(field, depth);
    if (field.map) return [field.name, fc.dictionary(fc.constantFrom('a', 'b'), value, { maxKeys: 2 })];
    return [field.name, field.repeated ? fc.array(value, { maxLength: 2 }) : value];
  });
  return fc.record(Object.fromEntries(fields), { requiredKeys: [] });
}

function typesIn(namespace: protobuf.NamespaceBase): protobuf.Type[] {
  const nested = namespace.nestedArray.flatMap((inner) => (inner instanceof protobuf.Namespace ? typesIn(inner) : []));
  return namespace instanceof protobuf.Type ? [namespace, ...nested] : nested;
}

it('the codec of every message type agrees with plain protobufjs', async () => {
  const types = typesIn(protobuf.Root.fromJSON(JSON.parse(SCHEMA_JSON) as protobuf.INamespace));
  expect(types.length).toBeGreaterThan(100);
  for (const type of types) {
    const codec = messageCodec(type.fullName.slice(1) as keyof MessageTypes);
    const agrees = fc.property(anyMessage(type, 0), (message) => {
      const bytes = Buffer.from(type.encode(type.fromObject(message)).finish());
      expect(codec.encode(message).toString('hex')).toBe(bytes.toString('hex'));
      expect(codec.decode(bytes)).toEqual(type.toObject(type.decode(bytes), CONVERSION));
    });
    await fc.assert(agrees, { numRuns: 5 });
  }
});

it.each([125, 126, 16_380, 16_381, 5 << 20])(
  'a nested message with a value of %i bytes gets the right length',
  (size) => {
    const message = { kvs: [{ value: Buffer.alloc(size, 'abc') }], count: 1 };
    const expected = messageType('etcdserverpb.RangeResponse').encode(message).finish();
    expect(messageCodec('etcdserverpb.RangeResponse').encode(message).equals(expected)).toBe(true);
  },
);

it('an encoding that fails changes neither an earlier result nor a later result', () => {
  const codec = messageCodec('etcdserverpb.AuthUserGetResponse');
  const earlier = codec.encode({ roles: ['a'] });
  expect(() => codec.encode({ roles: ['b', 7 as unknown as string] })).toThrow();
  const later = codec.encode({ roles: ['c'] });
  expect([earlier, later].map((bytes) => codec.decode(bytes).roles)).toEqual([['a'], ['c']]);
});
