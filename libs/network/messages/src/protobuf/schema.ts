import protobuf from 'protobufjs';
import { SCHEMA_JSON } from '../gen/schema';

let root: protobuf.Namespace | undefined;
/** Message types that are already prepared for encoding and decoding (see `resolve`). */
const resolved = new Set<protobuf.Type>();

/**
 * Returns the schema of all files in protos/. The first call builds the schema, but resolves no types. Resolving all of them would slow down
 * the start of every program, and most programs use only a few.
 */
function schema(): protobuf.Namespace {
  // Without the package "long", protobufjs reads 64-bit integers as numbers and silently loses precision above 2^53.
  if (protobuf.util.Long === undefined)
    throw new Error('the package "long" is missing; protobufjs needs it: run npm ci');
  root ??= new protobuf.Root().addJSON((JSON.parse(SCHEMA_JSON) as protobuf.INamespace).nested ?? {});
  return root;
}

/**
 * Returns a message type by its full name.
 * @throws {Error} if protos/ does not contain this type
 */
export function messageType(name: string): protobuf.Type {
  const type = schema().lookupType(`.${name}`);
  resolve(type);
  return type;
}

/** Prepares a message type for encoding and decoding, together with the types of its fields. */
function resolve(type: protobuf.Type): void {
  if (resolved.has(type)) return;
  resolved.add(type);
  // A nested type inherits its wire format, such as the packing of lists, from the enclosing type.
  if (type.parent instanceof protobuf.Type) resolve(type.parent);
  type.resolveAll();
  for (const { resolvedType } of type.fieldsArray) {
    if (resolvedType instanceof protobuf.Type) resolve(resolvedType);
  }
}

/**
 * Returns a service by its full name.
 * @throws {Error} if protos/ does not contain this service
 */
export function serviceType(name: string): protobuf.Service {
  return schema().lookupService(`.${name}`);
}
