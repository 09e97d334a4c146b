import { callWithin, systemClock, systemTimers, waitFor } from '@synod/runtime';
import type * as AwsProviders from './aws-providers';
import { S3Error } from './s3-error';

export interface S3Keys {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
}

/** Age at which keys are renewed, unless half of their life is over earlier. They may be revoked, or their file may change. */
const RENEWAL_MS = 300_000;
/** Least time between two requests for keys. */
const PAUSE_MS = 1_000;
const PROVIDER_US = 15_000_000;

/** Keys from AWS's chain of providers. They are renewed in the background, and stay in use while the provider fails. */
export class RoleKeys {
  private held: { readonly keys: S3Keys; readonly endMs: number } | undefined;
  private renewAtMs = 0;
  /** Latest request, which rejects if it has failed. */
  private request: Promise<S3Keys> | undefined;

  constructor(
    private readonly provide: typeof AwsProviders.provideKeys = (...given) => load().provideKeys(...given),
    private readonly nowMs: () => number = Date.now,
  ) {}

  /** @throws {S3Error} `unavailable` if there are no valid keys, because a provider that is down and one that is missing look alike */
  get(region: string): Promise<S3Keys> {
    if (this.request === undefined || this.nowMs() >= this.renewAtMs) {
      this.renewAtMs = Infinity;
      this.request = this.renew(region);
      this.request.catch(() => (this.renewAtMs = this.nowMs() + PAUSE_MS));
    }
    return this.held !== undefined && this.nowMs() < this.held.endMs ? Promise.resolve(this.held.keys) : this.request;
  }

  private async renew(region: string): Promise<S3Keys> {
    const ending = new AbortController();
    try {
      const [ports, call] = [{ clock: systemClock, timers: systemTimers }, callWithin(systemClock, PROVIDER_US)];
      const { accessKeyId, secretAccessKey, sessionToken, expiration } = await waitFor(
        ports,
        call,
        this.provide(region, ending.signal),
        'an answer',
      );
      const [nowMs, endMs] = [this.nowMs(), expiration?.getTime() ?? Infinity];
      const lifeMs = Math.min(RENEWAL_MS, (endMs - nowMs) / 2);
      this.renewAtMs = nowMs + (lifeMs > PAUSE_MS ? lifeMs : PAUSE_MS);
      this.held = { keys: { accessKeyId, secretAccessKey, sessionToken }, endMs };
      return this.held.keys;
    } catch (error) {
      throw new S3Error('unavailable', `AWS's providers give no keys for S3: ${reasonOf(error)}`);
    } finally {
      ending.abort();
    }
  }
}

/** Returns the first line of an error, without the long words that may be keys. A provider may quote an answer that it cannot parse. */
function reasonOf(error: unknown): string {
  const [line = ''] = String((error as Partial<Error> | undefined)?.message ?? error).split('\n');
  return line.replaceAll(/[A-Za-z0-9+=]{20,}|[\w/+=]{40,}|\p{Cc}/gu, '…').slice(0, 300);
}

/** Loads the providers. The build leaves this call as it is, and puts the module into a file of its own beside each program. */
function load(): typeof AwsProviders {
  // oxlint-disable-next-line typescript/no-require-imports
  return require('./aws-providers') as typeof AwsProviders;
}
