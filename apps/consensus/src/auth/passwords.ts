import { scrypt, timingSafeEqual } from 'node:crypto';
import type * as Bcrypt from 'bcrypt';
import { checkNewPassword } from '@synod/access';
import { loadNative } from '@synod/runtime';
import { FairQueue } from './fair-queue';

/**
 * Maximum number of password hashes computed concurrently. Hashing shares Node's thread pool with disk I/O, so a higher limit would delay
 * log writes.
 */
export const HASHING_MAX = 2;
/** Maximum number of requests that wait for a password hash. */
export const WAITING_MAX = 64;

/**
 * Hashes and verifies passwords with bcrypt. etcd uses the same hash format, so passwords stay valid when a snapshot moves between etcd and
 * Synod. Source: Provos and Mazières, "A Future-Adaptable Password Scheme", USENIX 1999.
 */
export class Passwords {
  // oxlint-disable-next-line typescript/no-require-imports
  private readonly bcrypt = loadNative<typeof Bcrypt>('bcrypt', 'checks passwords', () => require('bcrypt'));
  private readonly queue = new FairQueue({ runningMax: HASHING_MAX, waitingMax: WAITING_MAX });
  /** Dummy hash for users without a password. Checking against it takes as long as a real password check, which prevents a timing leak. */
  private readonly noPassword: string;

  /** @param costLog2 base-2 logarithm of the number of rounds, from 4 to 31. With 10, one hash takes about 50 ms. */
  constructor(private readonly costLog2: number) {
    this.noPassword = `$2b$${String(costLog2).padStart(2, '0')}$${'.'.repeat(53)}`;
  }

  /**
   * Hashes a new password.
   * @param peer address of the caller
   * @throws {EtcdError} `too-many-requests`
   * @throws {SynodError} `invalid-argument` if the password is too long
   */
  async hash(password: string, peer = 'unknown'): Promise<string> {
    checkNewPassword(password);
    return this.queue.run(peer, () => this.bcrypt.hash(password, this.costLog2));
  }

  /**
   * Reports whether a password matches a hash. The timing does not reveal whether the user exists.
   * @param hash the user's password hash, or undefined for an unknown user
   * @param peer address of the caller
   * @throws {EtcdError} `too-many-requests`
   */
  matches(password: string, hash: string | undefined, peer = 'unknown'): Promise<boolean> {
    return this.queue.run(peer, async () => {
      if (hash?.startsWith('$scrypt$') === true) return matchesScrypt(password, hash);
      return (await this.bcrypt.compare(password, hash ?? this.noPassword)) && hash !== undefined;
    });
  }
}

/** Checks a password against a hash of scrypt. Old rows: members of peer protocol 1 stored such hashes. */
async function matchesScrypt(password: string, hash: string): Promise<boolean> {
  const [, cost, salt, wanted] = /^\$scrypt\$ln=(\d+),r=8,p=1\$([^$]+)\$([^$]+)$/.exec(hash) ?? [];
  if (salt === undefined || wanted === undefined) return false;
  const expected = Buffer.from(wanted, 'base64');
  const options = { N: 2 ** Number(cost), r: 8, p: 1, maxmem: 2 ** Number(cost) * 2_048 };
  const actual = await new Promise<Buffer>((resolve, reject) => {
    scrypt(password, Buffer.from(salt, 'base64'), expected.length, options, (error, key) =>
      error === null ? resolve(key) : reject(error),
    );
  });
  return timingSafeEqual(expected, actual);
}
