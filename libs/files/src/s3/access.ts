import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { type Profile, readProfile } from './profiles';
import { S3Error } from './s3-error';

/** Address of an S3 server, and the keys for it. Plain data, so that a worker can hand it to an executor. */
export interface S3Access {
  /** URL of the server, without a slash at the end. */
  readonly endpoint: string;
  readonly region: string;
  /** Whether the bucket is part of the host name instead of the path. */
  readonly virtualHosts: boolean;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Settings of a profile by which the AWS tools get other keys than the profile's own. */
const OTHER_KEYS = ['role_arn', 'web_identity_token_file', 'sso_session', 'sso_start_url'];
/** Switches by which the AWS tools choose another of Amazon's servers. */
const OTHER_SERVERS = ['use_fips_endpoint', 'use_dualstack_endpoint', 'use_accelerate_endpoint'];

/**
 * Reads the variables and the two files that the AWS tools use. Never asks a metadata service, and never runs a credential process.
 * @throws {S3Error} if the keys are missing, or a setting is invalid or would not be followed; the message quotes no value
 */
export function readS3Access(env: Environment): S3Access {
  const given = (name: string): string | undefined => env[name]?.trim() || undefined;
  const name = given('AWS_PROFILE') ?? given('AWS_DEFAULT_PROFILE') ?? 'default';
  const home = given('HOME') ?? homedir();
  const fileOf = (variable: string, usual: string): string =>
    given(variable)?.replace(/^~(?=\/)/, () => home) ?? path.join(home, '.aws', usual);
  const config = fileOf('AWS_CONFIG_FILE', 'config');
  const parts = [config, fileOf('AWS_SHARED_CREDENTIALS_FILE', 'credentials')].map((file) => readProfile(file, name));
  if (name !== 'default' && parts.every((part) => part === undefined))
    throw unusable(`the AWS files have no profile ${JSON.stringify(name)}; correct AWS_PROFILE or unset it`);
  const profile: Profile = new Map(parts.flatMap((part) => [...(part ?? [])]));
  // The three keys belong together, so they come from one source.
  const fromVariables = (given('AWS_ACCESS_KEY_ID') ?? given('AWS_SECRET_ACCESS_KEY')) !== undefined;
  const [accessKeyId, secretAccessKey, sessionToken] = ['access_key_id', 'secret_access_key', 'session_token'].map(
    (key) => (fromVariables ? given(`AWS_${key.toUpperCase()}`) : profile.get(`aws_${key}`)),
  );
  // Keys in variables win over the profile in the AWS tools too.
  const source = [...OTHER_KEYS, ...(accessKeyId === undefined ? ['credential_process'] : [])].find((it) =>
    profile.has(it),
  );
  if (!fromVariables && (source ?? given('AWS_WEB_IDENTITY_TOKEN_FILE')) !== undefined)
    throw unfollowed(
      source ?? 'AWS_WEB_IDENTITY_TOKEN_FILE',
      'use keys that "aws configure export-credentials" prints',
    );
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw unusable(
      'there are no keys for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE',
    );
  if (!/^[ -~]+$/.test(accessKeyId + (sessionToken ?? ''))) throw unusable('the keys for S3 are not printable ASCII');
  const region = given('AWS_REGION') ?? given('AWS_DEFAULT_REGION') ?? profile.get('region') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw unusable('AWS_REGION is not the name of a region');
  const named = given('AWS_ENDPOINT_URL_S3') ?? given('AWS_ENDPOINT_URL');
  const own = named ?? profile.get('endpoint_url');
  if (named === undefined && profile.has('services'))
    throw unfollowed('services', 'name the server in AWS_ENDPOINT_URL_S3');
  const isOn = (setting: string): boolean =>
    /^true$/i.test(given(`AWS_${setting.toUpperCase()}`) ?? profile.get(setting) ?? '');
  const detour = (own === undefined ? OTHER_SERVERS : ['ignore_configured_endpoint_urls']).find(isOn);
  if (detour !== undefined) throw unfollowed(detour, 'remove it, and name the server in AWS_ENDPOINT_URL_S3');
  if (own === undefined && given('AWS_CONFIG_FILE') !== undefined && !existsSync(config))
    throw unusable(`there is no file ${config}, which may name the S3 server; correct AWS_CONFIG_FILE or unset it`);
  const endpoint = checkedEndpoint(own ?? `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`);
  const style = profile.get('addressing_style');
  const virtualHosts = style === 'virtual' || (own === undefined && style !== 'path');
  return { endpoint, region, virtualHosts, accessKeyId, secretAccessKey, sessionToken };
}

/** Replaces the keys in a text that goes to a log or a client. */
export function withoutKeys(text: string, { accessKeyId, secretAccessKey, sessionToken }: S3Access): string {
  // Test servers have keys such as `admin`. To replace so short a word would garble the text.
  const keys = [sessionToken ?? '', secretAccessKey, accessKeyId].filter((key) => key.length >= 16);
  return keys.reduce((rest, key) => rest.replaceAll(key, '[key]'), text);
}

function checkedEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^https?:$/.test(url.protocol) || url.username + url.password + url.search !== '')
    throw unusable('AWS_ENDPOINT_URL must be a URL such as https://HOST:PORT, without a user or a query');
  return url.origin + url.pathname.replace(/\/+$/, '');
}

function unfollowed(setting: string, remedy: string): S3Error {
  return unusable(`Synod does not follow the AWS setting ${setting}; ${remedy}`);
}

function unusable(message: string): S3Error {
  return new S3Error('failed-precondition', message);
}
