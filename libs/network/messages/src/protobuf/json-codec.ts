import protobuf from 'protobufjs';
import { fieldNames } from './file-descriptors';
import { messageType, methodsOf } from './schema';

/** Maximum nesting of messages. protobufjs has the same limit. */
const DEPTH_MAX = 100;
/** Strings and numbers. Malformed ones match too, because a failed match would be tried again from each of its characters. */
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*/g;

/** Converts messages between JSON and their encoded form. */
export interface JsonCodec {
  /**
   * Converts a message from JSON to binary protobuf.
   * @throws {JsonError} if the text is not a valid message of the given type
   */
  encode(json: string): Buffer;
  /** Converts an encoded message to JSON. */
  decode(bytes: Uint8Array): string;
}

/** Error for text that is not valid JSON or does not match the message type. */
export class JsonError extends Error {}

/**
 * Returns the JSON codecs for a method's requests and responses.
 *
 * Differs from the standard protobuf JSON mapping: responses use the field names of the .proto file, and requests may contain unknown
 * fields.
 * Source: github.com/golang/protobuf/jsonpb with the options of grpc-gateway 1.
 * @param service full name, such as `etcdserverpb.KV`
 */
export function jsonCodecs(
  service: string,
  method: string,
): { readonly request: JsonCodec; readonly response: JsonCodec } {
  const found = methodsOf(service).get(method);
  if (found === undefined) throw new Error(`${service} has no method ${method}`);
  return { request: codec(found.requestType), response: codec(found.responseType) };
}

function codec(name: string): JsonCodec {
  const type = messageType(name);
  return {
    encode: (json) => type.encode(type.fromObject(messageFrom(type, parse(json), 0) ?? {})).finish() as Buffer,
    decode: (bytes) => JSON.stringify(jsonOf(type, type.decode(bytes))),
  };
}

/** Parses JSON. Integers with 16 or more digits are returned as strings, so that they lose no precision. */
function parse(json: string): unknown {
  const quoteLong = (token: string): string => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token);
  try {
    return JSON.parse(/\d{16}/.test(json) ? json.replaceAll(TOKENS, quoteLong) : json);
  } catch (error) {
    // The parser's message quotes the input, which may contain a password.
    const [position = ''] = / at position \d+/.exec((error as Error).message) ?? [];
    throw new JsonError(`invalid JSON${position}`);
  }
}

/**
 * Converts parsed JSON to the plain object that protobuf.js's `fromObject` expects.
 * @returns undefined if `json` is null
 */
function messageFrom(type: protobuf.Type, json: unknown, depth: number): Record<string, unknown> | undefined {
  if (depth > DEPTH_MAX) throw new JsonError(`the message has over ${DEPTH_MAX} levels`);
  if (json === null) return undefined;
  if (typeof json !== 'object' || Array.isArray(json)) throw new JsonError(`${type.name} must be an object`);
  const fields = json as Readonly<Record<string, unknown>>;
  const message: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const value = fields[nameOf(field)] ?? fields[field.name] ?? null;
    if (value === null) continue;
    if (!field.repeated) message[field.name] = valueFrom(field, value, depth);
    else if (Array.isArray(value)) message[field.name] = value.map((each) => valueFrom(field, each, depth));
    else throw unfit(value, `list of ${field.type}`);
  }
  return message;
}

function valueFrom(field: protobuf.Field, json: unknown, depth: number): unknown {
  const { resolvedType, type } = field.resolve();
  if (resolvedType instanceof protobuf.Type) return messageFrom(resolvedType, json, depth + 1) ?? {};
  if (resolvedType instanceof protobuf.Enum) {
    const known = typeof json === 'string' ? resolvedType.values[json] : Number.isInteger(json) ? json : undefined;
    if (typeof known !== 'number') throw unfit(json, type);
    return known;
  }
  switch (type) {
    case 'bool':
      if (typeof json === 'boolean') return json;
      break;
    case 'string':
      if (typeof json === 'string') return json;
      // The error omits the value, which may be a password without its quotes.
      throw new JsonError(`${nameOf(field)} must be a string`);
    case 'bytes':
      if (typeof json === 'string') return bytesFrom(json);
      break;
    default:
      if (isInteger(type, json)) return String(json);
  }
  throw unfit(json, type);
}

function isInteger(type: string, json: unknown): boolean {
  // Converting millions of digits would stall the node. The bound leaves room for leading zeros.
  if (typeof json === 'string' ? !/^-?\d{1,100}$/.test(json) : !Number.isSafeInteger(json)) return false;
  const value = BigInt(json as string | number);
  const bits = type.endsWith('64') ? 64 : 32;
  return value === (type.startsWith('u') ? BigInt.asUintN(bits, value) : BigInt.asIntN(bits, value));
}

/** Decodes standard base64 with padding. */
function bytesFrom(text: string): Buffer {
  const bytes = Buffer.from(text, 'base64');
  const wrong = /[^A-Za-z0-9+/=]/.exec(text)?.index;
  if (wrong === undefined && bytes.toString('base64').length === text.length) return bytes;
  // Go reports the first byte of the group of four that is wrong.
  const at = wrong ?? 4 * Math.floor(text.replace(/(?<!=)=+$/, '').length / 4);
  throw new JsonError(`illegal base64 data at input byte ${at}`);
}

function unfit(json: unknown, type: string): JsonError {
  const what = Array.isArray(json)
    ? 'a list'
    : typeof json === 'object'
      ? 'an object'
      : JSON.stringify(json).slice(0, 100);
  return new JsonError(`${what} is no value of type ${type}`);
}

/** Converts a decoded message to an object for `JSON.stringify`. Leaves out fields with default values. */
function jsonOf(type: protobuf.Type, message: protobuf.Message): Record<string, unknown> {
  const json: Record<string, unknown> = {};
  const values = message as unknown as Readonly<Record<string, unknown>>;
  for (const field of type.fieldsArray) {
    if (!Object.hasOwn(values, field.name)) continue;
    const value = values[field.name];
    if (field.repeated) {
      if ((value as unknown[]).length > 0)
        json[nameOf(field)] = (value as unknown[]).map((each) => valueOf(field, each));
    } else if (field.partOf !== null || !isDefault(value)) json[nameOf(field)] = valueOf(field, value);
  }
  return json;
}

function valueOf(field: protobuf.Field, value: unknown): unknown {
  const { resolvedType } = field.resolve();
  if (resolvedType instanceof protobuf.Type) return jsonOf(resolvedType, value as protobuf.Message);
  if (resolvedType instanceof protobuf.Enum) return resolvedType.valuesById[value as number] ?? value;
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64');
  return isLong(value) ? value.toString() : value;
}

function isDefault(value: unknown): boolean {
  if (value instanceof Uint8Array) return value.length === 0;
  return isLong(value) ? value.isZero() : value === 0 || value === '' || value === false;
}

/** Reports whether a value is a 64-bit integer of protobufjs. */
function isLong(value: unknown): value is { isZero(): boolean; toString(): string } {
  return typeof value === 'object' && value !== null && 'isZero' in value;
}

/** Returns a field's original name from the .proto file, rather than its camel-case name. */
function nameOf(field: protobuf.Field): string {
  const message = field.parent?.fullName.slice(1) ?? '';
  return fieldNames().get(`${message}/${field.id}`) ?? field.name;
}
