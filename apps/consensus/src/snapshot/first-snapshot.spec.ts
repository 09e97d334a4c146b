import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { gunzipSync } from 'node:zlib';
import { snapshotStatus } from './snapshot-status';

const saved = gunzipSync(readFileSync(path.join(__dirname, '../../testdata/snapshot-1.gz')));
const folder = mkdtempSync(path.join(tmpdir(), 'synod-first-format-'));
const file = path.join(folder, 'snapshot');
afterAll(() => rmSync(folder, { recursive: true }));

async function complaint(change: (bytes: Buffer) => Buffer | void): Promise<string> {
  const bytes = Buffer.from(saved);
  writeFileSync(file, change(bytes) ?? bytes);
  return snapshotStatus(file).then(
    () => 'read',
    (error: Error) => error.message.replace(file, 'FILE'),
  );
}

it('a damaged snapshot of release 0.1 is rejected with the offset of the damage', async () => {
  const flip = (at: number) => (bytes: Buffer) => void bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
  expect(await complaint(() => undefined)).toBe('read');
  expect(await complaint(flip(400))).toMatch(/^FILE is corrupt at offset \d{2,3}: the checksum of a block is wrong$/);
  expect(await complaint(flip(saved.length - 1))).toBe(
    `FILE is corrupt at offset ${saved.length - 32}: the digest of the file is wrong`,
  );
  expect(await complaint((bytes) => bytes.subarray(0, 5_000))).toMatch(
    /^FILE is corrupt at offset 5000: the file ends here/,
  );
  expect(await complaint(flip(11))).toBe('FILE has format 0, this release reads 1; use the release that saved it');
});
