import { brotliDecompressSync } from 'node:zlib';
import protobuf from 'protobufjs';
import descriptorSchema from 'protobufjs/google/protobuf/descriptor.json';
import { COMPRESSED_DESCRIPTOR_SET } from '../gen/schema';

/** Descriptor of a .proto file, with the data that a gRPC reflection service needs. */
export interface FileDescriptor {
  /** Name by which other .proto files import this file, such as `synod/storage/v1/storage.proto`. */
  readonly name: string;
  readonly dependencies: readonly string[];
  /** Full names of everything that the file declares: messages, enums, fields, oneofs, services, methods, extensions. */
  readonly symbols: readonly string[];
  /** Full names of the services that the file declares. */
  readonly services: readonly string[];
  /** Serialized google.protobuf.FileDescriptorProto, exactly as the buf compiler produced it. */
  readonly bytes: Buffer;
}

let files: readonly FileDescriptor[] | undefined;

/** Returns the descriptors of all files in protos/, of the details of errors, and of the files that they import. */
export function fileDescriptors(): readonly FileDescriptor[] {
  files ??= [...entriesOf(brotliDecompressSync(Buffer.from(COMPRESSED_DESCRIPTOR_SET, 'base64')))].map(describe);
  return files;
}

let names: ReadonlyMap<string, string> | undefined;

/**
 * Returns the .proto name of every field, keyed by message type and field number. For example, `mvccpb.KeyValue/2` maps to
 * `create_revision`.
 */
export function fieldNames(): ReadonlyMap<string, string> {
  names ??= new Map(
    fileDescriptors().flatMap(({ bytes }) => {
      const { package: scope, messageType = [] } = fileDescriptorType().decode(bytes) as DecodedFile;
      return messageType.flatMap((message) => fieldNamesIn(message, scope));
    }),
  );
  return names;
}

function fieldNamesIn(message: MessageDescriptor, scope: string | undefined): [string, string][] {
  const type = joined(scope, message);
  const { field = [], nestedType = [] } = message;
  return [
    ...field.map(({ name = '', number }): [string, string] => [`${type}/${number}`, name]),
    ...nestedType.flatMap((nested) => fieldNamesIn(nested, type)),
  ];
}

/**
 * Splits a serialized google.protobuf.FileDescriptorSet into its files. Each file stays serialized. The set has only one field: `repeated
 * FileDescriptorProto file = 1`.
 */
function* entriesOf(set: Buffer): Iterable<Buffer> {
  const reader = protobuf.Reader.create(set);
  while (reader.pos < reader.len) {
    reader.uint32();
    yield Buffer.from(reader.bytes());
  }
}

interface Named {
  readonly name?: string;
}
interface MessageDescriptor extends Named {
  readonly field?: readonly (Named & { readonly number?: number })[];
  readonly oneofDecl?: readonly Named[];
  readonly nestedType?: readonly MessageDescriptor[];
  readonly enumType?: readonly Named[];
  readonly extension?: readonly Named[];
}
interface DecodedFile extends Named {
  readonly package?: string;
  readonly dependency?: readonly string[];
  readonly messageType?: readonly MessageDescriptor[];
  readonly enumType?: readonly Named[];
  readonly extension?: readonly Named[];
  readonly service?: readonly (Named & { readonly method?: readonly Named[] })[];
}

function describe(bytes: Buffer): FileDescriptor {
  const decoded = fileDescriptorType().decode(bytes) as DecodedFile;
  const inPackage = (named: Named): string => joined(decoded.package, named);
  const services = decoded.service ?? [];
  return {
    name: decoded.name ?? '',
    dependencies: decoded.dependency ?? [],
    symbols: [
      ...(decoded.messageType ?? []).flatMap((message) => symbolsOf(message, decoded.package)),
      ...[...(decoded.enumType ?? []), ...(decoded.extension ?? [])].map(inPackage),
      ...services.flatMap((service) => [
        inPackage(service),
        ...(service.method ?? []).map((method) => joined(inPackage(service), method)),
      ]),
    ],
    services: services.map(inPackage),
    bytes,
  };
}

function symbolsOf(message: MessageDescriptor, scope: string | undefined): string[] {
  const name = joined(scope, message);
  const { field = [], oneofDecl = [], nestedType = [], enumType = [], extension = [] } = message;
  return [
    name,
    ...[...field, ...oneofDecl, ...enumType, ...extension].map((member) => joined(name, member)),
    ...nestedType.flatMap((nested) => symbolsOf(nested, name)),
  ];
}

function joined(scope: string | undefined, { name = '' }: Named): string {
  return scope === undefined || scope === '' ? name : `${scope}.${name}`;
}

let descriptorRoot: protobuf.Root | undefined;

function fileDescriptorType(): protobuf.Type {
  descriptorRoot ??= protobuf.Root.fromJSON(descriptorSchema);
  return descriptorRoot.lookupType('.google.protobuf.FileDescriptorProto');
}
