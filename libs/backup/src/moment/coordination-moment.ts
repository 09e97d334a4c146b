import { SynodError } from '@synod/runtime';
import type { Timestamp } from '@synod/two-phase-commit';
import type { Catalog } from '../catalog/catalog';
import { readChanges } from '../catalog/changes';
import { fromSegment } from '../catalog/coordination-segments';
import { readSegment } from '../catalog/segment';
import { ChangedState, type CoordinationMoment } from '../coordination-state';
import { BadFile } from '../files';
import type { Manifest } from '../manifest';

/** Error for a moment at which the place has the store, but not the coordination service. */
export class CoordinationGap extends SynodError {
  constructor() {
    super(
      'failed-precondition',
      'the backup lacks the coordination keys and users of that moment; choose another time with --at, or add --store-only',
    );
  }
}

/**
 * Returns the state at a moment of a followed folder, from a full backup and the changes since.
 * @throws {CoordinationGap} if some changes are missing, or if the moment lies inside a leap
 */
export async function followedCoordination(
  catalog: Catalog,
  { clusterId, timestamp: afterTs, cut }: Manifest,
  atTs: Timestamp,
): Promise<CoordinationMoment | undefined> {
  if (cut === undefined) return undefined;
  const state = new ChangedState(cut);
  const chain = await catalog.coordination.chain(afterTs, atTs);
  let isInLeap = false;
  // A leap shows only at its end, which may lie after the moment.
  const wanted = { ...chain, clusterId, untilTs: atTs, readsToEnd: true };
  const reachedTs = await readChanges(catalog.coordination, wanted, (changes) => {
    for (const each of changes) {
      const change = fromSegment(each);
      if (change.kind === 'position') continue;
      if (each.version <= atTs) state.apply(change);
      else if (change.kind === 'leap' && BigInt(change.afterTs) < atTs) isInLeap = true;
    }
  });
  if (reachedTs < atTs || isInLeap) throw new CoordinationGap();
  for (const revision of await latestRevisions(catalog)) state.raise(revision);
  return state;
}

/** Returns the revisions in the latest full backup and the latest segment that can be read. */
async function latestRevisions(catalog: Catalog): Promise<bigint[]> {
  for await (const listed of catalog.fulls()) {
    const manifest = (await catalog.open(listed))?.manifest;
    if (manifest?.cut === undefined) continue;
    const revisions = [BigInt(manifest.cut.position.revision)];
    const segments = await catalog.coordination.segmentsAround(manifest.timestamp);
    for (const segment of segments.toSorted((a, b) => Number(b.throughTs - a.throughTs))) {
      const read = await readSegment(catalog.coordination.folder, segment).catch((error: unknown) => {
        if (!(error instanceof BadFile)) throw error;
      });
      const last = read?.decode().map(fromSegment).at(-1);
      if (last?.kind === 'position') return [...revisions, BigInt(last.position.revision)];
    }
    return revisions;
  }
  return [];
}
