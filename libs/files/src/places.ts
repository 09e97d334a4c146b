import path from 'node:path';
import { SynodError } from '@synod/runtime';
import type { Path } from './file-system';

const S3 = 's3://';
/** Start of a URL. One slash counts too, because tools that normalize paths leave only one. */
const SCHEME = /^([a-z][a-z0-9+.-]+):\//i;
const BUCKET = /^[a-z0-9][\w.-]{1,254}$/i;

export function isS3(place: Path): boolean {
  return place.toString().startsWith(S3);
}

/**
 * Returns an absolute path or an `s3://` URL for a place that a user has named. The result has no slash at its end.
 * @param base folder against which a relative path is resolved
 * @throws {SynodError} `invalid-argument` for any other URL, which must never become a local folder
 */
export function resolvePlace(place: string, base: string = process.cwd()): string {
  if (isS3(place)) {
    objectOf(place);
    return place.replace(/\/+$/, '');
  }
  const scheme = SCHEME.exec(place)?.[1];
  if (scheme === undefined) return path.resolve(base, place);
  // The rest of a URL may hold a password.
  throw new SynodError(
    'invalid-argument',
    `${scheme}:/… is no supported place; name a path or s3://BUCKET/KEY, or write ./${scheme}: for a local folder of that name`,
  );
}

/** Address of an object. The key is empty for the bucket itself. */
export interface ObjectName {
  readonly bucket: string;
  readonly key: string;
}

/** Splits an `s3://` URL. The key is literal, without percent escapes. @throws {SynodError} `invalid-argument` */
export function objectOf(url: Path): ObjectName {
  const [bucket = '', ...names] = url.toString().slice(S3.length).split('/');
  if (!BUCKET.test(bucket))
    throw new SynodError(
      'invalid-argument',
      'an S3 URL is s3://BUCKET/KEY, without a user, a port or a wildcard in the bucket',
    );
  // Some servers resolve these names, which would lead out of an allowed prefix.
  if (names.includes('.') || names.includes('..'))
    throw new SynodError('invalid-argument', `${url.toString()} contains the name "." or ".."`);
  return { bucket, key: names.join('/') };
}
