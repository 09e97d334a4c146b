// Entry point of the bundle aws-providers.js, which only a process with SYNOD_S3_ROLES loads.
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { defaultProvider } from '@aws-sdk/credential-provider-node';

const REQUEST_CHANNEL = 'http.client.request.start';

/** Keys as a provider of AWS returns them. */
export interface ProvidedKeys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly expiration?: Date | undefined;
}

/**
 * Asks AWS's default chain, which reads `process.env`. Uses a new chain, because an old one keeps the keys of a file for ever.
 * @param ended signal that destroys the chain's requests. The chain takes none, and would wait for ever for the rest of an answer.
 */
export async function provideKeys(region: string, ended: AbortSignal): Promise<ProvidedKeys> {
  const context = new AsyncLocalStorage<AbortSignal>();
  const tie = (message: unknown): void => {
    const signal = context.getStore();
    const destroy = (): void => void (message as { request: ClientRequest }).request.destroy();
    // The chain tries again after a failure.
    if (signal?.aborted === true) destroy();
    else signal?.addEventListener('abort', destroy);
  };
  subscribe(REQUEST_CHANNEL, tie);
  try {
    return await context.run(ended, () => defaultProvider({ ignoreCache: true, parentClientConfig: { region } })());
  } finally {
    unsubscribe(REQUEST_CHANNEL, tie);
    context.disable();
  }
}
