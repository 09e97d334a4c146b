import type { Client } from '@synod/sdk';

/** Returns the value of a row without the secret of a definition, which is random. */
export function withoutSecret(value: Uint8Array): Buffer {
  return Buffer.from(
    Buffer.from(value)
      .toString('latin1')
      .replace(/,"cursorSecret":"[^"]+"(?:,"hadPlainCursors":true)?/, ''),
    'latin1',
  );
}

/** Returns the keys and values of a collection as the frozen samples have them, in hex. */
export async function hexRowsOf(synod: Client, prefix: Buffer): Promise<string[][]> {
  const entries = await synod.stored.kv.entries(prefix).toArray();
  return entries.map(({ keyBytes, bytes }) =>
    [Buffer.from(keyBytes), withoutSecret(bytes)].map((each) => each.toString('hex')),
  );
}
