import type { IncomingHttpHeaders } from 'node:http';

export const ENCRYPTION_HEADER = 'x-amz-server-side-encryption';
export const KMS_KEY_HEADER = `${ENCRYPTION_HEADER}-aws-kms-key-id`;

/**
 * Returns what is wrong with the encryption that the answer to a write names, if anything.
 * @param mustConfirm whether the answer must name an encryption
 */
export function encryptionProblem(
  wanted: Readonly<Record<string, string>>,
  answer: IncomingHttpHeaders,
  mustConfirm: boolean,
): string | undefined {
  const [kind, key] = [answer[ENCRYPTION_HEADER]?.toString(), answer[KMS_KEY_HEADER]?.toString()];
  if (kind === undefined) {
    const problem = 'the server has not confirmed the encryption, and may have stored the object without it';
    return mustConfirm ? `${problem}; check SYNOD_S3_ENCRYPTION` : undefined;
  }
  if (kind !== wanted[ENCRYPTION_HEADER]) {
    const used = /^(AES256|aws:[a-z:]{1,20})$/.test(kind) ? kind : 'another encryption';
    return `the server has used ${used} instead of ${wanted[ENCRYPTION_HEADER]}; check SYNOD_S3_ENCRYPTION`;
  }
  const wantedKey = wanted[KMS_KEY_HEADER];
  if (wantedKey === undefined || key === undefined || mayBeSameKey(wantedKey, key)) return undefined;
  return 'the server has used another KMS key than the requested one; check SYNOD_S3_KMS_KEY_ID';
}

/** S3 answers with the ARN of a key, whichever name the request has used. Only KMS knows the key behind an alias. */
function mayBeSameKey(wanted: string, used: string): boolean {
  const isAlias = (name: string): boolean => /(^|:)alias\//.test(name);
  const isNameOf = (arn: string, name: string): boolean => arn.endsWith(`/${name}`) || arn.endsWith(`:${name}`);
  return wanted === used || isNameOf(used, wanted) || isNameOf(wanted, used) || (isAlias(wanted) && !isAlias(used));
}
