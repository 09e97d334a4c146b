import { LOGICAL_BITS } from '@synod/metadata';
import type { Synod } from '@synod/sdk';
import type { KeyLine } from './key-line';

/** Numbers of lines by outcome. */
export interface Imported {
  written: number;
  expired: number;
  /** Lines whose key existed, and was kept. */
  kept: number;
}

export interface ImportOptions {
  readonly keepExisting?: boolean | undefined;
  /** Receives the counts so far, after each transaction. */
  readonly onProgress: (counts: Imported) => void;
}

/** Size at which a transaction ends. One more line stays within the limits of a transaction. */
const BATCH_KEYS = 2_000;
const BATCH_BYTES = 2 << 20;

/** Writes keys in the order of their lines, in several transactions. Skips the keys whose deadline has passed by the cluster's clock. */
export async function importKeys(
  synod: Pick<Synod, 'transaction'>,
  lines: AsyncIterable<KeyLine>,
  { keepExisting = false, onProgress }: ImportOptions,
): Promise<void> {
  const counts: Imported = { written: 0, expired: 0, kept: 0 };
  for await (const batch of batchesOf(lines)) {
    const outcomes = await synod.transaction((tx) => {
      const nowMs = Number(tx.timestamp >> LOGICAL_BITS);
      return Promise.all(
        batch.map(async ({ key, value, expiresAt }): Promise<keyof Imported> => {
          if (expiresAt !== undefined && expiresAt.getTime() <= nowMs) return 'expired';
          if (keepExisting && (await tx.getBytes(key)) !== undefined) return 'kept';
          tx.put(key, value, { expiresAt });
          return 'written';
        }),
      );
    });
    for (const outcome of outcomes) counts[outcome]++;
    onProgress({ ...counts });
  }
}

/** Groups lines. A repeated key starts a new batch, so that its lines take effect in their order. */
async function* batchesOf(lines: AsyncIterable<KeyLine>): AsyncGenerator<KeyLine[]> {
  const batch = new Map<string, KeyLine>();
  let bytes = 0;
  for await (const line of lines) {
    const name = line.key.toString('latin1');
    if (batch.size === BATCH_KEYS || bytes >= BATCH_BYTES || batch.has(name)) {
      yield [...batch.values()];
      batch.clear();
      bytes = 0;
    }
    batch.set(name, line);
    bytes += line.key.length + line.value.length;
  }
  if (batch.size > 0) yield [...batch.values()];
}
