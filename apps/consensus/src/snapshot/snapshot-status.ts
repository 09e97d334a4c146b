import { openSnapshot } from './open-snapshot';
import type { SnapshotStatus } from '../snapshot-source';

/**
 * Reads and checks a whole snapshot file.
 * @returns a description of the snapshot
 * @throws {SynodError} `not-found`, `invalid-argument`, `corrupt`
 */
export async function snapshotStatus(file: string): Promise<SnapshotStatus> {
  const source = await openSnapshot(file, 'if-present');
  try {
    return await source.status();
  } finally {
    await source.close();
  }
}
