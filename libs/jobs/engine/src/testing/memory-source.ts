import type { Source } from '@synod/files';

/** Returns an open file with the given bytes. */
export function memorySource(bytes: Buffer): Source {
  return {
    size: bytes.length,
    read: async (offset, into) => bytes.subarray(offset).copy(into),
    slice: async (start, end) => Buffer.from(new Uint8Array(bytes.subarray(start, end)).buffer),
    state: () => 'intact',
    close: () => undefined,
  };
}
