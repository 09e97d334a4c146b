// The schema of all files in protos/. A type is built at its first use, because most programs use only a few.
import protobuf from 'protobufjs';
import { SCHEMA_JSON } from '../gen/schema';

/** Package, message, enum or service in the JSON form of protobufjs. */
interface Declaration {
  readonly nested?: Readonly<Record<string, Declaration>>;
  readonly fields?: Readonly<Record<string, protobuf.IField>>;
  readonly oneofs?: Readonly<Record<string, protobuf.IOneOf>>;
  readonly values?: protobuf.IEnum['values'];
  readonly methods?: Readonly<Record<string, protobuf.IMethod>>;
}

/** Method of a service, with the full names of its messages. */
export type MethodType = Pick<protobuf.IMethod, 'requestType' | 'responseType' | 'requestStream' | 'responseStream'>;

let schema: Declaration | undefined;
/** Packages and enclosing messages by their full names. Each has a root of its own, so that protobufjs resolves one type at a time. */
const scopes = new Map<string, protobuf.Namespace>();
/** Message types that have their fields. */
const filled = new Set<protobuf.Type>();
const completeTypes = new Map<string, protobuf.Type>();
const services = new Map<string, ReadonlyMap<string, MethodType>>();

/**
 * Returns a message type by its full name. The type and all types that it may contain have their fields.
 * @throws {Error} if protos/ does not contain this type
 */
export function messageType(name: string): protobuf.Type {
  if (!completeTypes.has(name)) {
    for (const type of typesIn(name)) if (type instanceof protobuf.Type) withFields(type);
    completeTypes.set(name, bareType(name));
  }
  return completeTypes.get(name)!;
}

/**
 * Returns a message type by its full name. The type has no fields before `withFields`.
 * @throws {Error} if protos/ does not contain this type
 */
export function bareType(name: string): protobuf.Type {
  if (declarationOf(name)?.fields === undefined) throw new Error(`the schema has no message ${name}`);
  return typeOrEnum(name) as protobuf.Type;
}

/** Adds the fields to a bare type, and returns it. The types of these fields stay bare. */
export function withFields(type: protobuf.Type): protobuf.Type {
  if (filled.has(type)) return type;
  // Without the package "long", protobufjs reads 64-bit integers as numbers and silently loses precision above 2^53.
  if (protobuf.util.Long === undefined)
    throw new Error('the package "long" is missing; protobufjs needs it: run npm ci');
  filled.add(type);
  const scope = type.fullName.slice(1);
  const { fields = {}, oneofs = {} } = declarationOf(scope)!;
  for (const [name, field] of Object.entries(fields))
    type.add(('keyType' in field ? protobuf.MapField : protobuf.Field).fromJSON(name, field as protobuf.IMapField));
  for (const [name, oneof] of Object.entries(oneofs)) type.add(protobuf.OneOf.fromJSON(name, oneof));
  type.lookupTypeOrEnum = (name) => typeOrEnum(fullNameOf(name as string, scope)) as protobuf.Type;
  type.resolveAll();
  return type;
}

/** Yields a message type, and then each message type and enum that it may contain, the nearest first. */
export function* typesIn(message: string): Generator<protobuf.Type | protobuf.Enum> {
  const names = new Set([message]);
  for (const name of names) {
    yield name === message ? bareType(name) : typeOrEnum(name);
    for (const { type } of Object.values(declarationOf(name)!.fields ?? {}))
      if (!(type in protobuf.types.basic)) names.add(fullNameOf(type, name));
  }
}

/**
 * Returns the methods of a service by their names.
 * @throws {Error} if protos/ does not contain this service
 */
export function methodsOf(service: string): ReadonlyMap<string, MethodType> {
  if (!services.has(service)) services.set(service, declaredMethods(service));
  return services.get(service)!;
}

function declaredMethods(service: string): ReadonlyMap<string, MethodType> {
  const methods = declarationOf(service)?.methods;
  if (methods === undefined) throw new Error(`the schema has no service ${service}`);
  const fullName = (name: string): string => fullNameOf(name, service);
  return new Map(
    Object.entries(methods).map(([name, method]) => [
      name,
      { ...method, requestType: fullName(method.requestType), responseType: fullName(method.responseType) },
    ]),
  );
}

function typeOrEnum(fullName: string): protobuf.Type | protobuf.Enum {
  const outer = outerOf(fullName);
  if (!scopes.has(outer)) scopes.set(outer, new protobuf.Root().define(outer));
  const scope = scopes.get(outer)!;
  const name = fullName.slice(outer.length + 1);
  const { values } = declarationOf(fullName)!;
  if (scope.get(name) === null)
    scope.add(values ? protobuf.Enum.fromJSON(name, { values }) : protobuf.Type.fromJSON(name, { fields: {} }));
  return scope.get(name) as protobuf.Type | protobuf.Enum;
}

/** Returns the full name of the type that a name denotes inside a scope. As in protobuf, the innermost scope wins. */
function fullNameOf(name: string, scope: string): string {
  if (name.startsWith('.')) return name.slice(1);
  if (scope === '') return name;
  const { fields, values } = declarationOf(`${scope}.${name}`) ?? {};
  return (fields ?? values) ? `${scope}.${name}` : fullNameOf(name, outerOf(scope));
}

function outerOf(fullName: string): string {
  return fullName.slice(0, Math.max(0, fullName.lastIndexOf('.')));
}

function declarationOf(fullName: string): Declaration | undefined {
  schema ??= JSON.parse(SCHEMA_JSON) as Declaration;
  return fullName.split('.').reduce<Declaration | undefined>((outer, name) => outer?.nested?.[name], schema);
}
