import type { CoordinationPosition, LimitRecord } from '@synod/metadata';
import { FORMATS, OLDEST_FORMATS } from '@synod/runtime';
import * as z from 'zod';
import { type BackupFolder, BadFile, MissingFile, readFile, sha256 } from './files';
import type { Part } from './part';
import type { SavedSnapshot } from './snapshot-file';

/** Table of contents of a backup. */
export interface Manifest {
  readonly clusterId: string;
  /** Timestamp of the saved snapshot. In a backup from data folders, the highest timestamp in the folders. */
  readonly timestamp: bigint;
  /** Present if the backup was saved from the data folders of stopped nodes. */
  readonly fromFolders?: { readonly missingShards: readonly number[] } | undefined;
  readonly parts: readonly Part[];
  /** Present if the backup has the coordination keys and the users. */
  readonly coordination?: SavedSnapshot | undefined;
  /** Present if the snapshot shows exactly `timestamp`. Earlier releases took it just before, and saved no settings and quotas. */
  readonly cut?: SavedCut | undefined;
}

export interface SavedCut {
  readonly format: number;
  readonly position: CoordinationPosition;
  readonly limits: readonly LimitRecord[];
}

export const MANIFEST_FILE = 'manifest.json';
const FORMAT = FORMATS.backup;

const envelopeSchema = z.object({ format: z.int(), sha256: z.string(), backup: z.looseObject({}) });
const revision = z.string().regex(/^\d+$/);
const cutSchema = z.object({
  format: z.literal(FORMATS.backupCoordination),
  position: z.object({ revision, clusterRevision: revision, authRevision: revision, authEnabled: z.boolean() }),
  limits: z.array(
    z.custom<LimitRecord>((limit) => z.object({ kind: z.enum(['settings', 'quota']) }).safeParse(limit).success),
  ),
});
const manifestSchema = z.object({
  clusterId: z.string(),
  timestamp: z.string().regex(/^\d+$/).transform(BigInt),
  fromFolders: z.object({ missingShards: z.array(z.int()) }).optional(),
  coordination: z.object({ bytes: z.int(), sha256: z.string() }).optional(),
  cut: cutSchema.optional(),
  parts: z.array(
    z.object({ file: z.string().regex(/^\d{6,16}\.rows$/), keyCount: z.int(), bytes: z.int(), sha256: z.string() }),
  ),
});

/**
 * Completes a backup by writing its manifest atomically, after all data files. A backup that has a manifest is therefore complete, even
 * after a power failure.
 */
export async function writeManifest(folder: BackupFolder, manifest: Manifest): Promise<void> {
  const backup = { ...manifest, timestamp: String(manifest.timestamp) };
  const envelope = { format: FORMAT, sha256: sha256(JSON.stringify(backup)), backup };
  await folder.write(MANIFEST_FILE, Buffer.from(`${JSON.stringify(envelope, undefined, 2)}\n`));
}

/** @throws {BadFile} `corrupt` if the manifest is missing or damaged; `failed-precondition` if its format is unknown */
export async function readManifest(folder: BackupFolder): Promise<Manifest> {
  const bytes = await readFile(folder, MANIFEST_FILE).catch((error: unknown) => {
    if (!(error instanceof MissingFile)) throw error;
    throw new BadFile(MANIFEST_FILE, 'is missing, so the backup was cut short or the folder is wrong');
  });
  const envelope = envelopeSchema.safeParse(parseJson(bytes)).data;
  if (envelope === undefined) throw new BadFile(MANIFEST_FILE, 'is malformed');
  if (envelope.format < OLDEST_FORMATS.backup || envelope.format > FORMAT) {
    throw new BadFile(
      MANIFEST_FILE,
      `has format ${envelope.format}, and this release reads formats up to ${FORMAT}; use the release that saved the backup`,
      'failed-precondition',
    );
  }
  if (checksumOf(envelope.backup) !== envelope.sha256) throw new BadFile(MANIFEST_FILE, 'has a wrong checksum');
  const manifest = manifestSchema.safeParse(envelope.backup).data;
  if (manifest === undefined) throw new BadFile(MANIFEST_FILE, 'is malformed');
  return manifest;
}

/** Returns the number of keys in a backup, and the size of its parts. */
export function totalsOf({ parts }: Manifest): { keyCount: number; bytes: number } {
  return {
    keyCount: parts.reduce((sum, part) => sum + part.keyCount, 0),
    bytes: parts.reduce((sum, part) => sum + part.bytes, 0),
  };
}

/** Returns undefined for JSON that is nested too deeply to be printed. */
function checksumOf(backup: object): string | undefined {
  try {
    return sha256(JSON.stringify(backup));
  } catch {
    return undefined;
  }
}

function parseJson(bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString());
  } catch {
    return undefined;
  }
}
