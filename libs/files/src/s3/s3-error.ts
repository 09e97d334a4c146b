import { type ErrorKind, SynodError } from '@synod/runtime';

/**
 * Failure of a request to S3. The kind is `unavailable` if a later attempt may succeed, and `invalid-argument` if an object has changed
 * under its reader. The message never quotes the server's own text, which may repeat keys and signatures.
 */
export class S3Error extends SynodError {
  constructor(
    kind: ErrorKind,
    message: string,
    /** HTTP status of the answer, or 0 if there was none. */
    readonly status = 0,
    /** Error code of S3, such as `NoSuchKey`. */
    readonly s3Code = '',
  ) {
    super(kind, message);
  }
}

/** Codes that the S3 documentation asks clients to retry, although their status is not 5xx. */
const PASSING = [
  'RequestTimeout',
  'InternalError',
  'SlowDown',
  'OperationAborted',
  'ConditionalRequestConflict',
  'BadDigest',
  'ServiceUnavailable',
  'Throttling',
  'ThrottlingException',
  'RequestThrottled',
  'RequestLimitExceeded',
  'TooManyRequests',
];
/** Codes that blame the request. After status 200, the server has accepted the request, so any other code is worth a retry. */
const LASTING = /^(?:Access|AllAccess|Entity|Invalid|Malformed|NoSuch|NotImplemented|Precondition)/;
/** Codes that renewed keys may cure. */
export const STALE_KEYS = ['ExpiredToken', 'TokenRefreshRequired', 'InvalidToken', 'InvalidAccessKeyId'];
const ADVICE: Readonly<Record<string, string>> = {
  AccessDenied: 'check the rights of the keys',
  InvalidAccessKeyId: 'check the keys and AWS_ENDPOINT_URL',
  SignatureDoesNotMatch: 'check the secret key',
  ExpiredToken: 'renew the keys',
  TokenRefreshRequired: 'renew the keys',
  InvalidToken: 'check the session token',
  IllegalLocationConstraintException: "set AWS_REGION to the bucket's region",
  RequestTimeTooSkewed: "set this machine's clock",
  NoSuchBucket: 'create the bucket first',
  PermanentRedirect: "set AWS_REGION to the bucket's region",
  AuthorizationHeaderMalformed: "set AWS_REGION to the bucket's region",
  InvalidObjectState: 'restore the object from the archive first',
};

/**
 * Returns the error for a server's refusal.
 * @param action text such as `read s3://bucket/key`
 * @param region region of the bucket, if the server has named one
 */
export function refusal(action: string, status: number, givenCode: string | undefined, region = ''): S3Error {
  const code = /^[A-Z][a-z][A-Za-z0-9]{0,60}$/.test(givenCode ?? '') ? givenCode! : '';
  // A proxy may answer without a body, and so without a code.
  const advice = ADVICE[code || ({ 301: 'PermanentRedirect', 403: 'AccessDenied' }[status] ?? '')];
  const message = `cannot ${action}: S3 answered ${`${status} ${code}`.trim()}${typeof advice === 'string' ? `; ${advice}` : ''}`;
  const place = message.endsWith('region') && /^[a-z0-9-]{1,30}$/.test(region) ? `, ${region}` : '';
  return new S3Error(kindOf(status, code), message + place, status, code);
}

function kindOf(status: number, code: string): ErrorKind {
  if ((status >= 500 && status !== 501) || status === 408 || status === 429 || PASSING.includes(code))
    return 'unavailable';
  if (status === 200 && !LASTING.test(code) && !(code in ADVICE)) return 'unavailable';
  if (status === 401 || status === 403) return 'permission-denied';
  return status === 404 ? 'not-found' : 'failed-precondition';
}
