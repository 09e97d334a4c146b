import { createHash } from 'node:crypto';
import type { Random } from '@synod/runtime';
import { jobTokensPrefix } from './metadata';

/** Prefix of every job token. It contains a colon, which never occurs in a login token. */
const MARK = 'job:';
const SECRET_BYTES = 24;

/** Creates a secret token that lets a job's tasks act as the user who submitted the job. The token is valid while its `jobTokenKey` exists. */
export function createJobToken(random: Random): string {
  return MARK + random.bytes(SECRET_BYTES).toString('base64url');
}

/** Reports whether a token has the form of a job token. The token may still be invalid. */
export function isJobToken(token: string): boolean {
  return token.startsWith(MARK);
}

/** Returns the metadata key of a token's `JobTokenRecord`. The key contains only a hash of the token. */
export function jobTokenKey(token: string): Buffer {
  return Buffer.concat([jobTokensPrefix(), Buffer.from(createHash('sha256').update(token).digest('hex'))]);
}
