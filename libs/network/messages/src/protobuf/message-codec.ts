import protobuf from 'protobufjs';
import type { MessageTypes } from '../gen/types';
import { codeOf, type GeneratedCode } from './generated-code';
import loaderOptions from '../loader-options.json';
import { bareType, typesIn } from './schema';
import { WireWriter } from './wire-writer';
import { WireError } from './wire-error';

/**
 * Options for decoded messages. The generated types and the codecs rely on these options:
 * - 64-bit integers are decimal strings, enums are names, and bytes are Buffers.
 * - A missing scalar field has its default value. A missing nested message is null.
 * - For each oneof, an additional field contains the name of the field that was sent.
 */
export const CONVERSION = {
  longs: loaderOptions.longs === 'String' ? String : Number,
  enums: loaderOptions.enums === 'String' ? String : Number,
  defaults: loaderOptions.defaults,
  oneofs: loaderOptions.oneofs,
};

export interface MessageCodec<Input, Output> {
  /** Encodes a message. @throws {Error} if a value does not fit the type of its field */
  encode(message: Input): Buffer;
  /**
   * Decodes a message. Binary fields share memory with the input buffer.
   * @throws {WireError} if the input is not a valid message of this type
   */
  decode(bytes: Uint8Array): Output;
}

const ENCODED = Symbol('encoded fields');

/**
 * Adds fields that are already encoded to a top-level message. Protobuf joins the repeated fields of concatenated messages, so a long
 * list can be encoded in pieces, or once for many receivers.
 * @param pieces encoded messages of the same type
 */
export function withEncoded<Message extends object>(message: Message, pieces: readonly Buffer[]): Message {
  return { ...message, [ENCODED]: pieces };
}

/** Writer that all codecs share. A single writer is enough, because encoding is synchronous. */
const writer = new WireWriter();
const codecs = new Map<string, MessageCodec<unknown, unknown>>();

/** Returns the codec for a message type. The name is the full name, such as `synod.storage.v1.Row`. Repeated calls are cheap. */
export function messageCodec<Name extends keyof MessageTypes>(
  name: Name,
): MessageCodec<MessageTypes[Name]['input'], MessageTypes[Name]['output']> {
  let codec = codecs.get(name);
  if (codec === undefined) {
    codec = lazyCodec(name);
    codecs.set(name, codec);
  }
  return codec as MessageCodec<MessageTypes[Name]['input'], MessageTypes[Name]['output']>;
}

/** Returns a codec that builds its type at the first message. Most programs use only a few of the codecs that they hold. */
function lazyCodec(name: string): MessageCodec<unknown, unknown> {
  let code: GeneratedCode | undefined;
  let hasEnums: boolean | undefined;
  return {
    encode: (message) => {
      code ??= codeOf(bareType(name));
      // The encoder accepts our objects as they are, except for the names of enums. So only messages with enums are converted first.
      hasEnums ??= typesIn(name).some((type) => type instanceof protobuf.Enum);
      const bytes = writer.encode(code, hasEnums ? code.fromObject(message as object) : (message as object));
      const pieces = (message as { readonly [ENCODED]?: readonly Buffer[] })[ENCODED];
      return pieces === undefined ? bytes : Buffer.concat([bytes, ...pieces]);
    },
    // protobufjs returns fields as Buffers only if its input is a Buffer. From a plain Uint8Array it returns plain arrays, which print and
    // compare differently.
    decode: (bytes) => {
      code ??= codeOf(bareType(name));
      try {
        return code.toObject(code.decode(asBuffer(bytes)), CONVERSION);
      } catch (cause) {
        throw new WireError((cause as Error).message, { cause });
      }
    },
  };
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
