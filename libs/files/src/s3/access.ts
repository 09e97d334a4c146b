import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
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
type Profile = ReadonlyMap<string, string>;

/**
 * Reads the variables and the two files that the AWS tools use. Never asks a metadata service, and never runs a credential process.
 * @throws {S3Error} if the keys are missing or a setting is invalid; the message quotes no value
 */
export function readS3Access(env: Environment): S3Access {
  const given = (name: string): string | undefined => env[name]?.trim() || undefined;
  const name = given('AWS_PROFILE') ?? 'default';
  const folder = path.join(given('HOME') ?? homedir(), '.aws');
  const profile: Profile = new Map([
    ...readProfile(given('AWS_CONFIG_FILE') ?? path.join(folder, 'config'), name),
    ...readProfile(given('AWS_SHARED_CREDENTIALS_FILE') ?? path.join(folder, 'credentials'), name),
  ]);
  // The three keys belong together, so they come from one source.
  const fromVariables = (given('AWS_ACCESS_KEY_ID') ?? given('AWS_SECRET_ACCESS_KEY')) !== undefined;
  const [accessKeyId, secretAccessKey, sessionToken] = ['access_key_id', 'secret_access_key', 'session_token'].map(
    (key) => (fromVariables ? given(`AWS_${key.toUpperCase()}`) : profile.get(`aws_${key}`)),
  );
  if (accessKeyId === undefined || secretAccessKey === undefined)
    throw unusable(
      'there are no keys for S3; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE',
    );
  if (!/^[ -~]+$/.test(accessKeyId + (sessionToken ?? ''))) throw unusable('the keys for S3 are not printable ASCII');
  const region = given('AWS_REGION') ?? given('AWS_DEFAULT_REGION') ?? profile.get('region') ?? 'us-east-1';
  if (!/^[\w-]+$/.test(region)) throw unusable('AWS_REGION is not the name of a region');
  const own = given('AWS_ENDPOINT_URL_S3') ?? given('AWS_ENDPOINT_URL') ?? profile.get('endpoint_url');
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

/** Returns the settings of one section of an INI file. A missing file has none. */
function readProfile(file: string, name: string): Profile {
  const settings = new Map<string, string>();
  let inside = false;
  for (const line of readText(file).split(/[\r\n]+/)) {
    const section = /^\s*\[\s*(?:profile\s+)?(.*?)\s*\]/.exec(line);
    if (section) inside = section[1] === name;
    const [, key, value] = /^\s*(\w+)\s*=\s*(\S+)/.exec(line) ?? [];
    if (inside && key !== undefined && value !== undefined) settings.set(key.toLowerCase(), value);
  }
  return settings;
}

function readText(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return '';
    throw unusable(`cannot read the S3 settings in ${file} (${code})`);
  }
}

function unusable(message: string): S3Error {
  return new S3Error('failed-precondition', message);
}
