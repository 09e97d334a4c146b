import type { Profile } from './profiles';
import { S3Error } from './s3-error';

/** The one provider that the settings name. */
export interface KeySource {
  readonly kind: 'variables' | 'profile' | 'web-identity' | 'container' | 'instance';
  /** Words for errors. They differ if the settings name another identity. */
  readonly name: string;
  readonly profile: string;
  readonly region: string;
}

/** Variables by which AWS gives a container or a pod its role. */
export const CONTAINER_VARIABLES = ['AWS_CONTAINER_CREDENTIALS_FULL_URI', 'AWS_CONTAINER_CREDENTIALS_RELATIVE_URI'];
/** Settings by which a profile gives keys without `role_arn`, in the order of AWS's SDK. */
const PROFILE_SOURCES = [
  ['the keys', /^aws_(access_key_id|secret_access_key)$/],
  ['the credential process', /^credential_process$/],
  ['the single sign-on', /^sso_(session|start_url|account_id|role_name|region)$/],
  ['the login', /^login_session$/],
] as const;
const ROLE_SOURCES = ['source_profile', 'credential_source', 'web_identity_token_file'];

/**
 * Chooses the provider in the order of AWS's default chain, but by the settings alone. The chain itself goes on to the next provider, and
 * so to another identity, when one fails or is set up by half.
 * @param name name of the profile, if a variable selects one
 * @throws {S3Error} if the settings of the provider are incomplete
 */
export function keySourceOf(
  given: (variable: string) => string | undefined,
  profile: Profile,
  name: string | undefined,
): Pick<KeySource, 'kind' | 'name'> {
  const hasPair = (...pair: [string, string]): boolean => {
    const missing = pair.filter((variable) => given(variable) === undefined);
    if (missing.length === 1) throw incomplete(`set both of ${pair.join(' and ')}, or neither`);
    return missing.length === 0;
  };
  const inProfile = (): ReturnType<typeof keySourceOf> | undefined => {
    const source = sourceIn(profile);
    return source === undefined
      ? undefined
      : { kind: 'profile', name: `${source} of the profile ${name ?? 'default'}` };
  };
  const inVariables = (): ReturnType<typeof keySourceOf> | undefined =>
    hasPair('AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY')
      ? { kind: 'variables', name: 'AWS_ACCESS_KEY_ID' }
      : undefined;
  const own = name === undefined ? (inVariables() ?? inProfile()) : (inProfile() ?? inVariables());
  if (own !== undefined) return own;
  if (hasPair('AWS_WEB_IDENTITY_TOKEN_FILE', 'AWS_ROLE_ARN')) return { kind: 'web-identity', name: 'the web identity' };
  return CONTAINER_VARIABLES.some((variable) => given(variable) !== undefined)
    ? { kind: 'container', name: 'the role of the container' }
    : { kind: 'instance', name: 'the role of the instance' };
}

function sourceIn(profile: Profile): string | undefined {
  const [role, sources] = [profile.get('role_arn'), ROLE_SOURCES.filter((setting) => profile.has(setting))];
  if (role !== undefined && sources.length === 1) return `the role ${role}`;
  const own = PROFILE_SOURCES.find(([, setting]) => profile.keys().some((key) => setting.test(key)))?.[0];
  if (role === undefined && (own !== undefined || sources.length === 0)) return own;
  throw incomplete(`a profile with a role needs role_arn, and exactly one of ${ROLE_SOURCES.join(', ')}`);
}

function incomplete(remedy: string): S3Error {
  return new S3Error('failed-precondition', `the settings for the keys of S3 are incomplete; ${remedy}`);
}
