// Entry point of the bundle aws-providers.js, which only a process with SYNOD_S3_ROLES loads.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { callbackify } from 'node:util';
import { fromEnv } from '@aws-sdk/credential-provider-env';
import { fromHttp } from '@aws-sdk/credential-provider-http';
import { fromIni } from '@aws-sdk/credential-provider-ini';
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity';
import { externalDataInterceptor } from '@smithy/core/config';
import { fromInstanceMetadataSource } from '@smithy/credential-provider-imds';
import { runCredentialProcess } from './credential-process';
import type { KeySource } from './key-source';

const REQUEST_CHANNEL = 'http.client.request.start';
const CONTAINER_MS = 5_000;

/** Keys as a provider of AWS returns them. */
export interface ProvidedKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

/** Signal that ends the request for keys on whose behalf code runs. */
const context = new AsyncLocalStorage<AbortSignal>();

// The SDK's own `exec` never ends a process, and this is its only way to replace it. The bundle has its own copy of the SDK.
externalDataInterceptor.interceptToken(
  'exec',
  callbackify(async (command: string, _options: unknown) => ({
    stdout: await runCredentialProcess(command, context.getStore()!),
  })),
);

/**
 * Asks one of AWS's providers, which reads `process.env`. Uses a new one, because an old one keeps its keys.
 * @param ended signal that ends the provider's requests and processes. A provider takes none, and would wait for ever.
 * @param refusedId id of keys that S3 has refused, for a provider that keeps keys in a file
 */
export async function provideKeys(source: KeySource, ended: AbortSignal, refusedId?: string): Promise<ProvidedKeys> {
  const tie = (message: unknown): void => {
    if (context.getStore() !== ended) return;
    const destroy = (): void => void (message as { request: ClientRequest }).request.destroy();
    // A provider may try again after a failure.
    if (ended.aborted) destroy();
    else ended.addEventListener('abort', destroy);
  };
  subscribe(REQUEST_CHANNEL, tie);
  try {
    return await context.run(ended, () => ask(source, refusedId));
  } finally {
    unsubscribe(REQUEST_CHANNEL, tie);
  }
}

function ask({ kind, profile, region }: KeySource, rejectedAccessKeyId?: string): Promise<ProvidedKeys> {
  // The SDK does not know AWS_DEFAULT_PROFILE.
  const options = { profile, ignoreCache: true, clientConfig: { profile }, parentClientConfig: { profile, region } };
  switch (kind) {
    case 'variables':
      return fromEnv()();
    case 'profile':
      // The SDK's types lack this property.
      return fromIni(options)({ rejectedAccessKeyId } as object);
    case 'web-identity':
      return fromTokenFile(options)();
    case 'container':
      return fromHttp({ maxRetries: 0, timeout: CONTAINER_MS })();
    case 'instance':
      if ((process.env['AWS_EC2_METADATA_DISABLED'] || 'false') === 'false')
        return fromInstanceMetadataSource({ profile })();
      throw new Error('AWS_EC2_METADATA_DISABLED is set, and the settings name no other keys');
  }
}
