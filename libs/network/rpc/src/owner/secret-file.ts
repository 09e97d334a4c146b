// The file that tells one account of a machine from the others. Models: Erlang's cookie, Jupyter's token.
import { randomBytes } from 'node:crypto';
import {
  closeSync,
  constants,
  fstatSync,
  linkSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { SynodError } from '@synod/runtime';
import { OwnerSecret } from './owner-secret';

const VARIABLE = 'SYNOD_SECRET_FILE';
const LENGTH_MIN = 32;

/** Possible location of the secret. */
export interface SecretPlace {
  readonly file: string;
  /** `home` counts only if this account owns the folder. `named` may belong to another account, which shares it with a group. */
  readonly kind: 'named' | 'home' | 'temporary';
}

/** Returns the locations of this account's secret, the preferred one first. */
export function secretPlaces(env: NodeJS.ProcessEnv = process.env): SecretPlace[] {
  const named = env[VARIABLE];
  if (named) return [{ file: path.resolve(named), kind: 'named' }];
  // An account may have no entry in the user database, and `HOME` may name the folder of another account, as under sudo.
  const homes = [os.homedir, () => os.userInfo().homedir].map((find) => orUndefined(find) ?? '');
  return [
    ...[...new Set(homes)]
      .filter((home) => path.isAbsolute(home))
      .map((home) => ({ file: path.join(home, '.synod-secret'), kind: 'home' }) as const),
    { file: path.join(os.tmpdir(), `synod-secret-${process.geteuid?.() ?? 'user'}`), kind: 'temporary' },
  ];
}

/** Returns all usable secrets, and creates none. A client needs all, because a node may have had no access to the home folder. */
export function existingSecrets(places = secretPlaces()): OwnerSecret[] {
  return places.flatMap((place) => orUndefined(() => read(place)) ?? []);
}

/**
 * Returns the secret of a node, from the first place that has one or can take a new one.
 * @throws {SynodError} `failed-precondition` if a file of this account is unsafe, or if no place is usable
 */
export function ensureSecret(places = secretPlaces()): OwnerSecret {
  const obstacles: string[] = [];
  for (const place of places) {
    try {
      if (statSync(place.file, { throwIfNoEntry: false }) === undefined) create(place);
      return read(place);
    } catch (error) {
      if (error instanceof SynodError) throw error;
      obstacles.push(`${place.file} (${(error as NodeJS.ErrnoException).code ?? (error as Error).message})`);
    }
  }
  throw new SynodError(
    'failed-precondition',
    `cannot keep this account's secret for jobs in ${obstacles.join(' or ')}; set ${VARIABLE} to a file in a writable folder, for the nodes and their clients`,
  );
}

/** Several processes may start at once. A link appears whole and never replaces a file, so all of them read the same secret. */
function create({ file, kind }: SecretPlace): void {
  if (kind === 'home' && !isOwn(statSync(path.dirname(file)))) throw new Error('the folder of another account');
  const draft = `${file}.${randomBytes(8).toString('hex')}`;
  try {
    writeFileSync(draft, `${randomBytes(32).toString('hex')}\n`, { flag: 'wx', mode: 0o600, flush: true });
    linkSync(draft, file);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  } finally {
    rmSync(draft, { force: true });
  }
}

function read({ file, kind }: SecretPlace): OwnerSecret {
  // In a shared folder, another account may have left a link to a file that it knows, or a pipe that never answers.
  const { O_RDONLY, O_NONBLOCK, O_NOFOLLOW } = constants;
  const descriptor = openSync(file, O_RDONLY | O_NONBLOCK | (kind === 'temporary' ? O_NOFOLLOW : 0));
  try {
    const stats = fstatSync(descriptor);
    if (!stats.isFile()) throw new Error('no regular file');
    if (kind !== 'named' && !isOwn(stats)) throw new Error('the file of another account');
    if (process.platform !== 'win32' && (stats.mode & (kind === 'named' ? 0o007 : 0o077)) !== 0)
      throw unsafe(file, 'is open to other accounts; remove it to get a new secret, or run chmod 600 on it');
    const text = readFileSync(descriptor, 'utf8').trim();
    if (text.length < LENGTH_MIN)
      throw unsafe(file, `has fewer than ${LENGTH_MIN} characters; remove it to get a new secret`);
    return new OwnerSecret(text, file);
  } finally {
    closeSync(descriptor);
  }
}

function isOwn({ uid }: { readonly uid: number }): boolean {
  return uid === (process.geteuid?.() ?? uid);
}

function unsafe(file: string, problem: string): SynodError {
  return new SynodError('failed-precondition', `${file} ${problem}`);
}

function orUndefined<T>(find: () => T): T | undefined {
  try {
    return find();
  } catch {
    return undefined;
  }
}
