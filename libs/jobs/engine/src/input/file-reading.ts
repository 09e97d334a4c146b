// The place of a file adds to the settings of its input: the columns of its folders, and the layout that the manifest of an output records.
import type { ColumnType } from '../cells/column-types';
import type { Manifests } from '../manifest/manifests';
import { type OwnTable, ownTableOf } from '../manifest/output-manifest';
import { withFolders } from './folder-columns';
import type { FileReading } from './projection';

/** Settings for reading one file, which may be a part of a table that Synod has written. */
export interface PlacedReading extends FileReading {
  readonly own?: OwnTable | undefined;
}

/** Returns the settings for reading the file at a path. */
export async function fileReading(manifests: Manifests, path: Buffer, reading: FileReading): Promise<PlacedReading> {
  return { ...withFolders(reading, path), own: ownTableOf(await manifests.ofFile(path)) };
}

/** Returns the types of the columns for which a manifest has one. */
export function recordedTypes(own: OwnTable | undefined): Record<string, ColumnType> {
  return Object.fromEntries(
    own?.columns?.flatMap(({ name, type }) => (type === undefined ? [] : [[name, type]])) ?? [],
  );
}
