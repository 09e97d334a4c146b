import { type ErrorKind, SynodError } from '@synod/runtime';
import { textOf } from './xml';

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
  'KMS.ThrottlingException',
  'KMS.KMSInternalException',
  'KMS.KeyUnavailableException',
  'KMS.DependencyTimeoutException',
];
/** Codes that blame the request. After status 200, the server has accepted the request, so any other code is worth a retry. */
const LASTING = /^(?:Access|AllAccess|Entity|Invalid|Malformed|NoSuch|NotImplemented|Precondition)/;
/** Codes that renewed keys may cure. */
export const STALE_KEYS = [
  'ExpiredToken',
  'TokenRefreshRequired',
  'InvalidToken',
  'InvalidTokenId',
  'InvalidAccessKeyId',
];
/** Codes that mostly have other causes, but also follow when the sessions of a role are revoked or a secret is replaced. */
export const DOUBTFUL_KEYS = ['AccessDenied', 'SignatureDoesNotMatch'];
/** Form of a code. It admits no access key, which has only capitals. */
const CODE = /^(?:KMS\.|kms:)?(?:KMS|X)?[A-Z][a-z][A-Za-z0-9]{0,60}$/;
const KMS_CODE = /^kms/i;
/** Rights that S3 needs for an encrypted object. It reports their lack as `AccessDenied`, and names them only in its text. */
const KMS_RIGHT = /\bkms:(?:GenerateDataKey|Decrypt|Encrypt|DescribeKey)\b/;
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
 * @param body body of the answer
 * @param region region of the bucket, if the server has named one
 */
export function refusal(action: string, status: number, body: string, region = ''): S3Error {
  const code = CODE.exec(textOf(body, 'Code') ?? '')?.[0] ?? '';
  const advice = adviceFor(status, code, textOf(body, 'Message') ?? '');
  const message = `cannot ${action}: S3 answered ${`${status} ${code}`.trim()}${typeof advice === 'string' ? `; ${advice}` : ''}`;
  const place = message.endsWith('region') && /^[a-z0-9-]{1,30}$/.test(region) ? `, ${region}` : '';
  return new S3Error(kindOf(status, code), message + place, status, code);
}

function adviceFor(status: number, code: string, text: string): string | undefined {
  const right = KMS_RIGHT.exec(text)?.[0];
  if (right !== undefined) return `the keys need the right ${right} for the KMS key`;
  if (KMS_CODE.test(code) && !PASSING.includes(code))
    return "check that the object's KMS key (for a new one, SYNOD_S3_KMS_KEY_ID) exists beside the bucket, and is enabled";
  // A proxy may answer without a body, and so without a code.
  return ADVICE[code || ({ 301: 'PermanentRedirect', 403: 'AccessDenied' }[status] ?? '')];
}

function kindOf(status: number, code: string): ErrorKind {
  if ((status >= 500 && status !== 501) || status === 408 || status === 429 || PASSING.includes(code))
    return 'unavailable';
  // With status 404 it is the key that is missing, and not the object.
  if (KMS_CODE.test(code) && status !== 403) return 'failed-precondition';
  if (status === 200 && !LASTING.test(code) && !(code in ADVICE)) return 'unavailable';
  if (status === 401 || status === 403) return 'permission-denied';
  return status === 404 ? 'not-found' : 'failed-precondition';
}
