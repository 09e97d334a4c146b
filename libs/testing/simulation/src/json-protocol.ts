import type { Codec, Protocol } from '@synod/runtime';

/** Returns a protocol whose messages travel as JSON. */
export function jsonProtocol<Up, Down>(name: string): Protocol<Up, Down> {
  return { name, up: jsonCodec(), down: jsonCodec() };
}

function jsonCodec<T>(): Codec<T> {
  return {
    encode: (batch) => Buffer.from(JSON.stringify(batch)),
    decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()) as T[],
  };
}
