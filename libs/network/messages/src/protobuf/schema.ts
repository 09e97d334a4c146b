// The schema of all files in protos/. A type is built at its first use, because most programs use only a few.
import protobuf from 'protobufjs';
import { SCHEMA_JSON } from '../gen/schema';

/** Package, message, enum or service in the JSON form of protobufjs. */
interface Declaration {
  readonly nested?: Readonly<Record<string, Declaration>>;
  readonly fields?: Readonly<Record<string, { readonly type: string }>>;
  readonly values?: object;
  readonly methods?: Readonly<Record<string, protobuf.IMethod>>;
}

/** Method of a service, with the full names of its messages. */
export type MethodType = Pick<protobuf.IMethod, 'requestType' | 'responseType' | 'requestStream' | 'responseStream'>;

let schema: Declaration | undefined;
let root: protobuf.Root | undefined;
/** Declarations that `root` contains. */
const built = new Set<Declaration>();
/** Message types that are already prepared for encoding and decoding (see `resolve`). */
const resolved = new Set<protobuf.Type>();
const services = new Map<string, ReadonlyMap<string, MethodType>>();

/**
 * Returns a message type by its full name.
 * @throws {Error} if protos/ does not contain this type
 */
export function messageType(name: string): protobuf.Type {
  // Without the package "long", protobufjs reads 64-bit integers as numbers and silently loses precision above 2^53.
  if (protobuf.util.Long === undefined)
    throw new Error('the package "long" is missing; protobufjs needs it: run npm ci');
  root ??= new protobuf.Root();
  build(root, name.split('.'));
  const type = root.lookupType(`.${name}`);
  resolve(type);
  return type;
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
  const path = service.split('.');
  const methods = declarationAt(path)?.methods;
  if (methods === undefined) throw new Error(`the schema has no service ${service}`);
  const fullName = (name: string): string => pathOf(name, path).join('.');
  return new Map(
    Object.entries(methods).map(([name, method]) => [
      name,
      { ...method, requestType: fullName(method.requestType), responseType: fullName(method.responseType) },
    ]),
  );
}

/** Adds the outermost message or enum on a path to the root, together with all types that it refers to. */
function build(into: protobuf.Root, path: readonly string[]): void {
  const depth = path.findIndex((_, at) => isType(declarationAt(path.slice(0, at + 1))));
  if (depth === -1) return;
  const outermost = path.slice(0, depth + 1);
  const declaration = declarationAt(outermost)!;
  if (built.has(declaration)) return;
  built.add(declaration);
  into.define(path.slice(0, depth)).addJSON({ [path[depth]!]: declaration });
  for (const used of typesUsedBy(declaration, outermost)) build(into, used);
}

function typesUsedBy({ fields = {}, nested = {} }: Declaration, path: readonly string[]): string[][] {
  const names = Object.values(fields).map(({ type }) => type);
  return [
    ...names.filter((name) => !(name in protobuf.types.basic)).map((name) => pathOf(name, path)),
    ...Object.entries(nested).flatMap(([name, inner]) => typesUsedBy(inner, [...path, name])),
  ];
}

/** Returns the path of the type that a name denotes inside a scope. As in protobuf, the innermost scope wins. */
function pathOf(name: string, scope: readonly string[]): string[] {
  const parts = name.split('.');
  if (parts[0] === '') return parts.slice(1);
  const path = [...scope, ...parts];
  return scope.length === 0 || isType(declarationAt(path)) ? path : pathOf(name, scope.slice(0, -1));
}

function declarationAt(path: readonly string[]): Declaration | undefined {
  schema ??= JSON.parse(SCHEMA_JSON) as Declaration;
  return path.reduce<Declaration | undefined>((outer, name) => outer?.nested?.[name], schema);
}

function isType(declaration: Declaration | undefined): boolean {
  return (declaration?.fields ?? declaration?.values) !== undefined;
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
