import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import bcrypt from 'bcrypt';
import { ManualTime } from '@synod/metadata/testing';
import type { Clock } from '@synod/runtime';
import { JwtTokens } from './jwt-tokens';
import { Passwords } from './passwords';
import { SIMPLE_TOKEN_TTL_US, SimpleTokens } from './simple-tokens';
import { readTokenOptions } from './token-options';

describe('simple tokens', () => {
  const fixture = (): { time: ManualTime; tokens: SimpleTokens } => {
    const time = new ManualTime();
    let seed = 0;
    const random = { below: () => 0, bytes: (size: number) => Buffer.alloc(size, ++seed) };
    return { time, tokens: new SimpleTokens({ clock: time, random }) };
  };

  it('are valid once their log entry is applied, and as long as they are used', async () => {
    const { time, tokens } = fixture();
    const token = tokens.issue();
    expect(tokens.identify(token)).toBeUndefined();
    tokens.note({ kind: 'issued', user: 'ann', token });
    for (let turn = 0; turn < 3; turn++) {
      await time.advance(SIMPLE_TOKEN_TTL_US - 1);
      expect(tokens.identify(token)).toEqual({ user: 'ann' });
    }
    await time.advance(SIMPLE_TOKEN_TTL_US);
    expect(tokens.identify(token)).toBeUndefined();
  });

  it('become invalid with their user or password, and when authentication is disabled', () => {
    const { tokens } = fixture();
    const known = (): boolean[] => ['a1', 'a2', 'b1'].map((token) => tokens.identify(token) !== undefined);
    for (const token of ['a1', 'a2', 'b1']) tokens.note({ kind: 'issued', user: token.slice(0, 1), token });
    tokens.note({ kind: 'revoked', user: 'a' });
    expect(known()).toEqual([false, false, true]);
    tokens.note({ kind: 'all-revoked' });
    expect(known()).toEqual([false, false, false]);
  });
});

describe('signed tokens', () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'synod-tokens-'));
  afterAll(() => rmSync(folder, { recursive: true }));
  let wallMs = 1_000_000;
  const clock: Clock = { monotonicUs: () => 0, wallMs: () => wallMs };

  const file = (name: string, content: string | Buffer): string => {
    const at = path.join(folder, name);
    writeFileSync(at, content);
    return at;
  };
  const write = (
    name: string,
    pair: { publicKey: KeyObject; privateKey: KeyObject },
  ): { publicKey: string; privateKey: string } => ({
    publicKey: file(`${name}.pub`, pair.publicKey.export({ type: 'spki', format: 'pem' })),
    privateKey: file(`${name}.key`, pair.privateKey.export({ type: 'pkcs8', format: 'pem' })),
  });
  const rsa = write('rsa', generateKeyPairSync('rsa', { modulusLength: 2_048 }));
  const ec = write('ec', generateKeyPairSync('ec', { namedCurve: 'P-256' }));
  const ed = write('ed', generateKeyPairSync('ed25519'));
  const secret = file('secret', 'thirty-two bytes of secret, more');

  const provider = (text: string): JwtTokens => {
    const options = readTokenOptions(text);
    if (options.kind !== 'jwt') throw new Error('not jwt');
    return new JwtTokens(options, clock);
  };

  it.each([
    ['RS256', `pub-key=${rsa.publicKey},priv-key=${rsa.privateKey}`],
    ['PS512', `pub-key=${rsa.publicKey},priv-key=${rsa.privateKey}`],
    ['ES256', `priv-key=${ec.privateKey}`],
    ['EdDSA', `priv-key=${ed.privateKey}`],
    ['HS384', `priv-key=${secret}`],
  ])('are verified by their signature: %s', (method, keys) => {
    const tokens = provider(`jwt,sign-method=${method},${keys},ttl=10m`);
    const token = tokens.issue('ann', 7n) ?? '';
    expect(tokens.identify(token)).toEqual({ user: 'ann', revision: 7n });
    const [header = '', payload = '', signature = ''] = token.split('.');
    const root = Buffer.from(JSON.stringify({ exp: 9e9, revision: 7, username: 'root' })).toString('base64url');
    const none = Buffer.from('{"alg":"none"}').toString('base64url');
    const forged = [
      `${header}.${root}.${signature}`,
      `${none}.${payload}.`,
      `${header}.${payload}`,
      `${header}.${payload}.`,
      '',
      'x',
      `${token}.x`,
    ];
    expect(forged.map((each) => tokens.identify(each))).toEqual(forged.map(() => undefined));
    wallMs += 600_000;
    expect(tokens.identify(token)).toBeUndefined();
  });

  it('stay valid if release 0.5.0 has issued them', () => {
    const token = [
      'eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9',
      'eyJleHAiOjQwMDAwMDAwMDAsInJldmlzaW9uIjo3LCJ1c2VybmFtZSI6ImFubiJ9',
      'I1YScYFFqhSlkLsLEWOhivK5REs8MRWkE-demu6i_4Q',
    ].join('.');
    expect(provider(`jwt,sign-method=HS256,priv-key=${secret}`).identify(token)).toEqual({ user: 'ann', revision: 7n });
  });

  // Everybody may know the public key. Nobody must be able to sign a token with it.
  it('are rejected if they use another method than the configured one', () => {
    const forger = provider(`jwt,sign-method=HS256,priv-key=${rsa.publicKey}`);
    const tokens = provider(`jwt,sign-method=RS256,pub-key=${rsa.publicKey}`);
    expect(tokens.identify(forger.issue('root', 1n) ?? '')).toBeUndefined();
    expect(tokens.issue('root', 1n)).toBeUndefined();
  });

  it.each([
    ['rot13', 'simple, or jwt'],
    ['simple,ttl=5m', 'simple, or jwt'],
    ['jwt', 'sign-method'],
    ['jwt,sign-method=none', 'sign-method'],
    ['jwt,sign-method=RS256', 'pub-key or priv-key'],
    ['jwt,sign-method=HS256,pub-key=x', 'the secret'],
    ['jwt,sign-method=RS256,sign-method=RS256', 'twice'],
    ['jwt,sign-method=RS256,key=x', 'one of'],
    [`jwt,sign-method=RS256,priv-key=${secret}`, 'does not contain a readable key'],
    [`jwt,sign-method=ES256,priv-key=${rsa.privateKey}`, 'do not fit ES256'],
    [`jwt,sign-method=ES384,priv-key=${ec.privateKey}`, 'do not fit ES384'],
    [`jwt,sign-method=HS256,priv-key=${file('empty', '')}`, 'is empty'],
    [`jwt,sign-method=RS256,priv-key=${rsa.privateKey},ttl=soon`, 'ttl'],
  ])('cannot be configured with %s', (text, reason) => {
    expect(() => readTokenOptions(text)).toThrow(reason);
  });
});

describe('passwords', () => {
  it('are stored as salted hashes that contain their cost', async () => {
    const passwords = new Passwords(10);
    const [one, other] = await Promise.all([passwords.hash('secret'), passwords.hash('secret')]);
    expect(one).toMatch(/^\$2b\$10\$/);
    expect(one).not.toBe(other);
    expect(await passwords.matches('secret', one)).toBe(true);
    expect(await passwords.matches('Secret', one)).toBe(false);
    expect(await passwords.matches('', undefined)).toBe(false);
  });

  it.each([
    ['etcd', '$2a$10$lWBR0Pfrc.8x9qPm5PELbOccC00k25xOA1ePZuw32dnwaXKz1tgjy', 'rootpw'],
    [
      'release 0.1',
      '$scrypt$ln=14,r=8,p=1$BwcHBwcHBwcHBwcHBwcHBw==$F7z/XP3qwmMAZuarel8QyMBYz9YYtQ5KCQOevLfsMOc=',
      'secret',
    ],
  ])('of %s stay valid', async (_, hash, password) => {
    const passwords = new Passwords(10);
    expect(await passwords.matches(password, hash)).toBe(true);
    expect(await passwords.matches('other', hash)).toBe(false);
  });

  it('have at most 72 bytes when they are new, and all of them count', async () => {
    const passwords = new Passwords(4);
    const longest = `${'é'.repeat(35)}ab`;
    const hash = await passwords.hash(longest);
    expect(await passwords.matches(longest, hash)).toBe(true);
    expect(await passwords.matches(longest.replace('b', 'c'), hash)).toBe(false);
    await expect(passwords.hash(`${longest}c`)).rejects.toMatchObject({ kind: 'invalid-argument' });
  });

  it('above 72 bytes stay valid if they are stored already', async () => {
    const long = 'x'.repeat(100);
    expect(await new Passwords(4).matches(long, await bcrypt.hash(long, 4))).toBe(true);
  });

  it('are checked two at a time; too many waiting checks are rejected', async () => {
    const passwords = new Passwords(10);
    const outcomes = await Promise.allSettled(Array.from({ length: 70 }, () => passwords.matches('x', undefined)));
    expect(outcomes.filter(({ status }) => status === 'rejected')).toHaveLength(4);
  });
});
