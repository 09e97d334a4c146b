import { isDeepStrictEqual } from 'node:util';
import { fuzz, JSON_TOKENS, ofKind } from '@synod/harness';
import { sha256 } from './files';
import { changePage, fileOf, readSegment, writeSegment } from './catalog/segment';
import { MANIFEST_FILE, writeManifest } from './manifest';
import { PartWriter, readPart } from './part';
import { writeSnapshot } from './snapshot-file';
import { MemoryFolder } from './testing/memory-folder';
import { verifyBackup } from './verify';

const ROWS = [
  { key: Buffer.from('a'), value: Buffer.alloc(0), version: 11n },
  { key: Buffer.from('long'), value: Buffer.alloc(130, 1), version: 12n },
  { key: Buffer.from('session'), value: Buffer.from('x'), version: 13n, deadline: 2n ** 60n },
];
const SEGMENT = { afterTs: 10n, throughTs: 20n };
const PART = '000000.rows';
const isOwnError = ofKind('corrupt', 'failed-precondition');

const saved = new MemoryFolder();
/** Manifests of the formats 1, 2 and 3. */
const manifests: Buffer[] = [];

beforeAll(async () => {
  const writer = new PartWriter(saved, 1);
  await writer.add(ROWS);
  const coordination = await writeSnapshot(saved, [Buffer.from('snapshot')]);
  const newest = { coordination, fromFolders: { missingShards: [3] } } as const;
  for (const fields of [{}, { coordination }, newest]) {
    await writeManifest(saved, { clusterId: 'c', timestamp: 10n, parts: writer.parts, ...fields });
    manifests.push(saved.contentsOf(MANIFEST_FILE));
  }
  const deletion = { key: Buffer.from('a'), value: undefined, version: 14n };
  await writeSegment(saved, 'c', SEGMENT, [changePage([...ROWS, deletion])]);
});

function folderWith(name: string, bytes: Buffer): MemoryFolder {
  const folder = new MemoryFolder();
  for (const file of saved.files) folder.files.set(...file);
  folder.files.set(name, bytes);
  return folder;
}

async function changesIn(folder: MemoryFolder) {
  const { clusterId, decode } = await readSegment(folder, SEGMENT);
  return { clusterId, changes: decode() };
}

/** Reads the whole backup with one file replaced. */
async function readWith(name: string, bytes: Buffer): Promise<unknown[]> {
  const folder = folderWith(name, bytes);
  const manifest = await verifyBackup(folder);
  const contents: unknown[] = [manifest, await changesIn(folder), folder.contentsOf('coordination.snapshot')];
  for (const part of manifest.parts) contents.push(...(await readPart(folder, part)));
  return contents;
}

function repairManifest(bytes: Buffer): Buffer {
  try {
    const envelope = JSON.parse(bytes.toString()) as { backup: unknown };
    return Buffer.from(JSON.stringify({ ...envelope, sha256: sha256(JSON.stringify(envelope.backup)) }));
  } catch {
    return bytes;
  }
}

const parseManifest = (bytes: Buffer): Promise<unknown[]> => readWith(MANIFEST_FILE, bytes);
const matches = (value: unknown, original: unknown): boolean => isDeepStrictEqual(value, original);

it.each([1, 2, 3])('a damaged manifest of format %i is never misread', (format) =>
  fuzz({
    samples: manifests.slice(format - 1, format),
    tokens: JSON_TOKENS,
    parse: parseManifest,
    matches,
    isOwnError,
  }),
);

it('a damaged part, snapshot or segment is never misread', () => {
  const names = [...saved.files.keys()].filter((name) => name !== MANIFEST_FILE);
  const samples = names.map((name) => saved.contentsOf(name));
  return fuzz({ samples, parse: (bytes, sample) => readWith(names[sample]!, bytes), matches, isOwnError });
});

it('a deeply nested manifest is corrupt', async () => {
  const text = `{"format":1,"sha256":"","backup":{"a":${'['.repeat(50_000)}${']'.repeat(50_000)}}}`;
  await expect(parseManifest(Buffer.from(text))).rejects.toMatchObject({ kind: 'corrupt' });
});

describe('with correct checksums', () => {
  it('a changed manifest is read or rejected', () =>
    fuzz({ samples: manifests, tokens: JSON_TOKENS, repair: repairManifest, parse: parseManifest, isOwnError }));

  it('a changed part is read or rejected', () =>
    fuzz({
      samples: [saved.contentsOf(PART)],
      parse: async (bytes) => {
        const part = { file: PART, keyCount: ROWS.length, bytes: bytes.length, sha256: sha256(bytes) };
        return [...(await readPart(folderWith(PART, bytes), part))];
      },
      isOwnError,
    }));

  it('a changed segment is read or rejected', () =>
    fuzz({
      samples: [saved.contentsOf(fileOf(SEGMENT)).subarray(0, -32)],
      repair: (body) => Buffer.concat([body, Buffer.from(sha256(body), 'hex')]),
      parse: (bytes) => changesIn(folderWith(fileOf(SEGMENT), bytes)),
      isOwnError,
    }));

  it.each(['', '../000000.rows', PART.padStart(300, '0')])(
    'a manifest with an impossible name of a part is corrupt (%#)',
    async (name) => {
      const manifest = repairManifest(Buffer.from(String(manifests[0]).replace(PART, name)));
      await expect(parseManifest(manifest)).rejects.toMatchObject({ kind: 'corrupt' });
    },
  );
});
