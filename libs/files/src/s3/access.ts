import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import path from 'node:path';
import { ENCRYPTION_HEADER, KMS_KEY_HEADER } from './encryption';
import { CONTAINER_VARIABLES, type KeySource, keySourceOf } from './key-source';
import { type Profile, readProfile } from './profiles';
import { RoleKeys, type S3Keys } from './role-keys';
import { S3Error } from './s3-error';

/** Address of an S3 server, and the keys for it. Plain data, so that a worker can hand it to an executor. */
export interface S3Access extends S3Keys {
  /** URL of the server, without a slash at the end. */
  readonly endpoint: string;
  readonly region: string;
  /** Whether the bucket is part of the host name instead of the path. */
  readonly virtualHosts: boolean;
  /** Headers that ask the server to encrypt a new object. */
  readonly encryption?: Readonly<Record<string, string>> | undefined;
}

/**
 * Returns the present settings. Called for each request, so that renewed keys take effect.
 * @param refused keys that the server has refused. The source asks for new ones if it can.
 */
export type S3AccessSource = (refused?: S3Keys) => S3Access | Promise<S3Access>;

type S3Server = Omit<S3Access, keyof S3Keys>;
type Environment = Readonly<Record<string, string | undefined>>;
type Variables = (name: string) => string | undefined;

const ENCRYPTIONS = ['AES256', 'aws:kms', 'aws:kms:dsse'];
const USE_ROLES = 'set SYNOD_S3_ROLES=true';
/** Settings of a profile by which the AWS tools get other keys than the profile's own. */
const OTHER_KEYS = ['role_arn', 'web_identity_token_file', 'sso_session', 'sso_start_url'];
/** Switches by which the AWS tools choose another of Amazon's servers. */
const OTHER_SERVERS = ['use_fips_endpoint', 'use_dualstack_endpoint', 'use_accelerate_endpoint'];

/**
 * Returns the settings of a process. Only with SYNOD_S3_ROLES do the keys come from one of AWS's providers, which may ask a metadata service.
 * The source throws the errors of `readS3Access` and of `RoleKeys`.
 */
export function s3AccessOf(env: Environment, roles = new RoleKeys<S3Server>()): S3AccessSource {
  const given = variablesOf(env);
  const settings = (): [KeySource, S3Server] => {
    const files = profileOf(given);
    const server = serverOf(given, files);
    const source = keySourceOf(given, files.profile, files.named);
    return [{ ...source, profile: files.named ?? 'default', region: server.region }, server];
  };
  return (refused) => {
    const wanted = given('SYNOD_S3_ROLES') ?? 'false';
    if (/^(false|0)$/i.test(wanted)) return readS3Access(env);
    if (!/^(true|1)$/i.test(wanted)) throw unusable('SYNOD_S3_ROLES must be true or false');
    return roles.get(settings, refused).then(printable);
  };
}

/**
 * Reads the variables and the two files that the AWS tools use. Never asks a metadata service, and never runs a credential process.
 * @throws {S3Error} if the keys are missing, or a setting is invalid or would not be followed; the message quotes no value
 */
export function readS3Access(env: Environment): S3Access {
  const given = variablesOf(env);
  const files = profileOf(given);
  const keys = printable(keysOf(given, files.profile));
  return { ...serverOf(given, files), ...keys };
}

function variablesOf(env: Environment): Variables {
  return (name) => env[name]?.trim() || undefined;
}

/** Returns the profile, its name if a variable selects it, and the path of the file `config`. */
function profileOf(given: Variables): {
  readonly profile: Profile;
  readonly named: string | undefined;
  readonly config: string;
} {
  const variable = given('AWS_PROFILE') === undefined ? 'AWS_DEFAULT_PROFILE' : 'AWS_PROFILE';
  const named = given(variable);
  const name = named ?? 'default';
  const home = given('HOME') ?? homedir();
  const fileOf = (variable: string, usual: string): string =>
    given(variable)?.replace(/^~(?=\/)/, () => home) ?? path.join(home, '.aws', usual);
  const config = fileOf('AWS_CONFIG_FILE', 'config');
  const parts = [config, fileOf('AWS_SHARED_CREDENTIALS_FILE', 'credentials')].map((file) => readProfile(file, name));
  if (name !== 'default' && parts.every((part) => part === undefined))
    throw unusable(`the AWS files have no profile ${JSON.stringify(name)}; correct ${variable} or unset it`);
  return { profile: new Map(parts.flatMap((part) => [...(part ?? [])])), named, config };
}

function keysOf(given: Variables, profile: Profile): S3Keys {
  // The three keys belong together, so they come from one source.
  const fromVariables = (given('AWS_ACCESS_KEY_ID') ?? given('AWS_SECRET_ACCESS_KEY')) !== undefined;
  const [accessKeyId, secretAccessKey, sessionToken] = ['access_key_id', 'secret_access_key', 'session_token'].map(
    (key) => (fromVariables ? given(`AWS_${key.toUpperCase()}`) : profile.get(`aws_${key}`)),
  );
  // Keys in variables win over the profile in the AWS tools too.
  const source = [...OTHER_KEYS, ...(accessKeyId === undefined ? ['credential_process', 'login_session'] : [])].find(
    (it) => profile.has(it),
  );
  if (!fromVariables && (source ?? given('AWS_WEB_IDENTITY_TOKEN_FILE')) !== undefined)
    throw unfollowed(source ?? 'AWS_WEB_IDENTITY_TOKEN_FILE', `to get keys as the AWS tools do, ${USE_ROLES}`);
  if (accessKeyId !== undefined && secretAccessKey !== undefined) return { accessKeyId, secretAccessKey, sessionToken };
  const role = CONTAINER_VARIABLES.find((name) => given(name) !== undefined);
  if (role !== undefined) throw unfollowed(role, `to use that role, ${USE_ROLES}`);
  const remedy = `set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_SHARED_CREDENTIALS_FILE; for a role, ${USE_ROLES}`;
  throw unusable(`there are no keys for S3; ${remedy}`);
}

function printable<Keys extends S3Keys>(keys: Keys): Keys {
  if (/^[ -~]+$/.test(keys.accessKeyId + (keys.sessionToken ?? ''))) return keys;
  throw unusable('the keys for S3 are not printable ASCII');
}

function serverOf(given: Variables, { profile, config }: ReturnType<typeof profileOf>): S3Server {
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
  return { endpoint, region, virtualHosts, encryption: encryptionOf(given) };
}

function encryptionOf(given: Variables): S3Access['encryption'] {
  const [kind, keyId] = [given('SYNOD_S3_ENCRYPTION'), given('SYNOD_S3_KMS_KEY_ID')];
  if (keyId !== undefined && !(kind?.startsWith('aws:kms') === true && /^[!-~]+$/.test(keyId)))
    throw unusable('SYNOD_S3_KMS_KEY_ID must be the id of a key, and needs SYNOD_S3_ENCRYPTION=aws:kms');
  if (kind === undefined) return undefined;
  if (!ENCRYPTIONS.includes(kind)) throw unusable(`SYNOD_S3_ENCRYPTION must be one of ${ENCRYPTIONS.join(', ')}`);
  return { [ENCRYPTION_HEADER]: kind, ...(keyId && { [KMS_KEY_HEADER]: keyId }) };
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
