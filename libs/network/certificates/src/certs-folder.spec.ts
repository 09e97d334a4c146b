import { X509Certificate } from 'node:crypto';
import {
  chmodSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { validFor } from './authority';
import { CertsFolder, DAY_MS } from './certs-folder';
import type { Holder } from './holder';

const NODE = { kind: 'node', name: 's1', role: 'storage-shard', hosts: ['db.example', '10.0.0.7'] } as const;
const [SERVER_AUTH, CLIENT_AUTH] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
const user = (name: string): Holder => ({ kind: 'user', name });
const read = (file: string): string => readFileSync(file, 'utf8');

let certs: CertsFolder;
const states = (): string[] => certs.list().map(({ state }) => state);

beforeEach(async () => {
  certs = new CertsFolder(mkdtempSync(path.join(tmpdir(), 'synod-certs-')));
  await certs.create();
});
afterEach(() => rmSync(certs.path, { recursive: true }));

describe('CertsFolder', () => {
  it("a node's certificate names its role and hosts, and cannot sign", async () => {
    const { subjectAltName, keyUsage, ca } = new X509Certificate(read((await certs.issue(NODE)).cert));
    expect(subjectAltName).toBe('DNS:db.example, IP Address:10.0.0.7, URI:synod://node/storage-shard/s1');
    expect([...keyUsage, ca]).toEqual([SERVER_AUTH, CLIENT_AUTH, false]);
    expect(certs.list()[1]?.holder).toEqual(NODE);
  });

  it("a user's certificate has no role and cannot serve", async () => {
    const { subject, subjectAltName, keyUsage } = new X509Certificate(read((await certs.issue(user('a@b.c'))).cert));
    expect([subject, subjectAltName, ...keyUsage]).toEqual(['CN=a@b.c', undefined, CLIENT_AUTH]);
  });

  it("a machine's folder has the current files of its own nodes, and no other key", async () => {
    await certs.issue(NODE);
    await certs.issue({ ...NODE, name: 's2', hosts: ['other.example'] });
    await certs.issue(user('root'));
    certs.updateHostFolders(['db.example']);
    const copy = new CertsFolder(certs.hostFolder('db.example'));
    const files = (): string[] => (readdirSync(copy.path, { recursive: true }) as string[]).sort();
    expect(files()).toEqual(['ca.pem', 'nodes', 'nodes/s1.key', 'nodes/s1.pem']);

    const { key } = await certs.issue(NODE);
    certs.updateHostFolders();
    expect([read(copy.filesOf(NODE).key), statSync(copy.filesOf(NODE).key).mode & 0o777]).toEqual([read(key), 0o600]);

    await certs.issue({ ...NODE, hosts: ['new.example'] });
    certs.updateHostFolders();
    expect(files()).toEqual(['ca.pem', 'nodes']);
  });

  it('an IPv6 address survives a renewal', async () => {
    await certs.issue({ ...NODE, hosts: ['fd00::a:1'] });
    const { cert } = await certs.issue(certs.list()[1]!.holder as Holder);
    expect(new X509Certificate(read(cert)).checkIP('fd00::a:1')).toBeDefined();
  });

  it('a renewal writes a new key that only the owner can read', async () => {
    const { key } = await certs.issue(NODE);
    const before = read(key);
    chmodSync(key, 0o644);
    await certs.issue(NODE);
    expect(read(key)).not.toBe(before);
    expect([key, certs.authorityFiles.key].map((file) => statSync(file).mode & 0o777)).toEqual([0o600, 0o600]);
  });

  it('names that could escape the folder or forge a field are refused', async () => {
    const holders = [...['../ca', 'a,CN=root', '', 'a\n'].map(user), { ...NODE, hosts: ['a, URI:synod://node/x/y'] }];
    for (const holder of holders) await expect(certs.issue(holder)).rejects.toMatchObject({ kind: 'invalid-argument' });
  });

  it('an authority is never overwritten, and no certificate outlives the authority', async () => {
    await expect(certs.create()).rejects.toThrow('has an authority already');
    await expect(certs.issue(NODE, validFor(4_000 * DAY_MS))).rejects.toThrow('synod certs rotate');
  });

  it('list finds each fault, and ensure replaces only the faulty certificates', async () => {
    const good = await certs.issue(user('a'));
    await certs.issue(user('b'), validFor(DAY_MS));
    await certs.issue(user('c'), validFor(-5_000));
    await certs.issue(user('d'), { ...validFor(99 * DAY_MS), notBefore: new Date(Date.now() + DAY_MS) });
    copyFileSync(good.key, (await certs.issue(user('e'))).key);
    const other = new CertsFolder(path.join(certs.path, 'other'));
    await other.ensure([user('f')]);
    copyFileSync(other.filesOf(user('f')).cert, certs.filesOf(user('f')).cert);
    expect(states().slice(1)).toEqual(['valid', 'expiring', 'expired', 'not-yet-valid', 'wrong-key', 'foreign']);

    const before = read(good.cert);
    await certs.ensure([...'abcdefg'].map(user));
    expect(states()).toEqual(Array(8).fill('valid'));
    expect(read(good.cert)).toBe(before);
  });

  it('a rotation trusts the old authority until all certificates are renewed', async () => {
    const { cert } = await certs.issue(NODE);
    const stolen = read(cert);
    await certs.rotate();
    expect(states()).toEqual(['valid', 'valid', 'valid']);
    expect(() => certs.retire()).toThrow(cert);
    await certs.issue(NODE);
    certs.retire();
    expect(states()).toEqual(['valid', 'valid']);
    writeFileSync(cert, stolen);
    expect(states()).toEqual(['valid', 'foreign']);
  });

  it('errors name the missing or damaged file', async () => {
    rmSync(certs.authorityFiles.key);
    await expect(certs.issue(NODE)).rejects.toThrow('ca.key does not exist');
    writeFileSync(certs.authorityFiles.cert, '');
    expect(() => certs.list()).toThrow('ca.pem is damaged');
  });
});
