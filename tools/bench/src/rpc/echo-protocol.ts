import type { Codec, Protocol } from '@synod/runtime';

/** Size of every echoed message in bytes. */
export const MESSAGE_BYTES = 100;

/** Codec for fixed-size messages. It does almost no work, so that the benchmark measures only the transport. */
const fixedSize: Codec<Buffer> = {
  encode: (batch) => Buffer.concat(batch),
  decode: (bytes) => {
    const messages: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += MESSAGE_BYTES) {
      messages.push(Buffer.from(bytes.buffer, bytes.byteOffset + at, MESSAGE_BYTES));
    }
    return messages;
  },
};

export const echoProtocol: Protocol<Buffer, Buffer> = {
  name: '/synod.bench.Echo/Exchange',
  up: fixedSize,
  down: fixedSize,
};

/** Path of the gRPC method that echoes each message separately. */
export const SINGLE_MESSAGES = '/synod.bench.Echo/Single';
