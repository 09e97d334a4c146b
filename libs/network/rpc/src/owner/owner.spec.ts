import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { where } from '@synod/harness';
import { OwnerSecret } from './owner-secret';
import { isProven, PROOF_HEADER, proveOwner } from './proof';
import { drawChallenge, SealedStream } from './sealed-stream';
import { ensureSecret, existingSecrets, type SecretPlace } from './secret-file';

const OWN = new OwnerSecret('a'.repeat(64), 'own');
const OTHER = new OwnerSecret('b'.repeat(64), 'other');
const markOf = (secret: OwnerSecret): string => secret.sign('', Buffer.alloc(0));

describe('the file of the secret', () => {
  let folder: string;
  let home: SecretPlace;
  let temporary: SecretPlace;
  beforeEach(() => {
    folder = mkdtempSync(path.join(tmpdir(), 'synod-secret-test-'));
    mkdirSync(path.join(folder, 'home'));
    home = { file: path.join(folder, 'home/secret'), kind: 'home' };
    temporary = { file: path.join(folder, 'secret'), kind: 'temporary' };
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it('is created privately by a node, and never by a client', () => {
    expect(existingSecrets([home, temporary])).toEqual([]);
    const secret = ensureSecret([home, temporary]);
    expect([readdirSync(path.dirname(home.file)), statSync(home.file).mode & 0o777]).toEqual([['secret'], 0o600]);
    expect([ensureSecret([home]), ...existingSecrets([home, temporary])].map(markOf)).toEqual(
      [secret, secret].map(markOf),
    );
  });

  it('lies in the temporary folder if the home folder is missing', () => {
    rmSync(path.dirname(home.file), { recursive: true });
    expect(ensureSecret([home, temporary]).file).toBe(temporary.file);
    expect(() => ensureSecret([home])).toThrow('set SYNOD_SECRET_FILE');
  });

  it('is refused if others may read it, if it is short, or if it is a link in a shared folder', () => {
    ensureSecret([home]);
    symlinkSync(home.file, temporary.file);
    expect(() => ensureSecret([temporary])).toThrow('ELOOP');
    chmodSync(home.file, 0o640);
    expect(() => ensureSecret([home])).toThrow('is open to other accounts');
    chmodSync(home.file, 0o600);
    writeFileSync(home.file, '');
    expect(() => ensureSecret([home])).toThrow('fewer than 32 characters');
  });

  where(process.getuid?.() === 0, 'root', 'beside another account', () => {
    it('is neither taken from that account nor left in its home folder', () => {
      chownSync(path.dirname(home.file), 65_534, 65_534);
      expect(ensureSecret([home, temporary]).file).toBe(temporary.file);
      chownSync(temporary.file, 65_534, 65_534);
      expect(() => ensureSecret([home, temporary])).toThrow('the file of another account');
    });
  });
});

it('a proof fits one secret, address, method, request and minute', () => {
  const method = { path: '/S/Submit', requestSerialize: (text: string) => Buffer.from(text) };
  const header = proveOwner('m:1', method, 'job', [new OwnerSecret('c', ''), OWN], 0)[PROOF_HEADER];
  const call = { method: method.path, requestBytes: Buffer.from('job'), metadata: () => header };
  expect(isProven(OWN, 'm:1', call, 60_000)).toBe(true);
  expect([
    isProven(OTHER, 'm:1', call, 0),
    isProven(OWN, 'm:2', call, 0),
    isProven(OWN, 'm:1', { ...call, method: '/S/Retry' }, 0),
    isProven(OWN, 'm:1', { ...call, requestBytes: Buffer.from('jab') }, 0),
    isProven(OWN, 'm:1', call, 61_000),
    isProven(OWN, 'm:1', { ...call, metadata: () => undefined }, 0),
  ]).not.toContain(true);
});

it('a sealed message opens once, at the other end of its own stream', () => {
  const challenges = [drawChallenge(), drawChallenge()] as const;
  const sealed = new SealedStream(OWN, 'caller', challenges).seal(Buffer.from('order'));
  const server = new SealedStream(OWN, 'server', challenges);
  expect([server.open(sealed)?.toString(), server.open(sealed)]).toEqual(['order', undefined]);
  expect(new SealedStream(OWN, 'caller', challenges).open(sealed)).toBeUndefined();
  expect(new SealedStream(OTHER, 'server', challenges).open(sealed)).toBeUndefined();
  expect(new SealedStream(OWN, 'server', [challenges[0], drawChallenge()]).open(sealed)).toBeUndefined();
});
