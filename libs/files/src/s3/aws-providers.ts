// Entry point of the bundle aws-providers.js, which only a process with SYNOD_S3_ROLES loads.
import { defaultProvider } from '@aws-sdk/credential-provider-node';

/** Time limit of a request to STS, which has none by default. */
const REQUEST_MS = 10_000;

/** Keys as a provider of AWS returns them. */
export interface ProvidedKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

/** Asks AWS's default chain, which reads `process.env`. Uses a new chain, because an old one keeps the keys of a file for ever. */
export function provideKeys(region: string): Promise<ProvidedKeys> {
  const requestHandler = { connectionTimeout: REQUEST_MS, requestTimeout: REQUEST_MS, throwOnRequestTimeout: true };
  return defaultProvider({ ignoreCache: true, parentClientConfig: { region }, clientConfig: { requestHandler } })();
}
