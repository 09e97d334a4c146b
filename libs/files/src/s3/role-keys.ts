import { callWithin, systemClock, systemTimers, waitFor } from '@synod/runtime';
import type * as AwsProviders from './aws-providers';
import type { KeySource } from './key-source';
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

/**
 * Keys from one of AWS's providers. They are renewed in the background, and stay in use while the provider fails. The source that gave the
 * first keys is the only one for the life of the process.
 * @typeParam Server settings that were read together with the source. They change only with the keys, so that no server gets another's keys.
 */
export class RoleKeys<Server extends object> {
  private held: { readonly keys: Server & S3Keys; readonly source: string; readonly endMs: number } | undefined;
  /** Infinite while a request runs. */
  private renewAtMs = 0;
  /** Time before which a refusal causes no further request. */
  private heedsRefusalAtMs = 0;
  /** Latest request, which rejects if it has failed. */
  private request: Promise<Server & S3Keys> | undefined;

  constructor(
    private readonly provide: typeof AwsProviders.provideKeys = (...given) => load().provideKeys(...given),
    private readonly nowMs: () => number = Date.now,
  ) {}

  /**
   * @param settings returns the present settings; called for each renewal
   * @param refused keys that S3 has refused. If they are the present ones, the call waits for the provider.
   * @throws {S3Error} `unavailable` if there are no valid keys, because a provider that is down and one that is missing look alike
   */
  get(settings: () => readonly [KeySource, Server], refused?: S3Keys): Promise<Server & S3Keys> {
    const [{ held }, nowMs] = [this, this.nowMs()];
    const isRefused = held !== undefined && refused !== undefined && areSameKeys(held.keys, refused);
    const isUrgent = isRefused && this.renewAtMs < Infinity && nowMs >= this.heedsRefusalAtMs;
    if (isUrgent) this.heedsRefusalAtMs = nowMs + PAUSE_MS;
    if (this.request === undefined || nowMs >= this.renewAtMs || isUrgent) {
      this.renewAtMs = Infinity;
      this.request = this.renew(settings, isRefused ? refused.accessKeyId : undefined);
      this.request.catch(() => (this.renewAtMs = this.nowMs() + PAUSE_MS));
    }
    return held !== undefined && nowMs < held.endMs && !isRefused ? Promise.resolve(held.keys) : this.request;
  }

  private async renew(settings: () => readonly [KeySource, Server], refusedId?: string): Promise<Server & S3Keys> {
    const [source, server] = settings();
    const first = this.held?.source ?? source.name;
    if (source.name !== first) throw noKeys(first, `the settings now name ${source.name}; restart to sign with that`);
    const ending = new AbortController();
    try {
      const [ports, call] = [{ clock: systemClock, timers: systemTimers }, callWithin(systemClock, PROVIDER_US)];
      const { accessKeyId, secretAccessKey, sessionToken, expiration } = await waitFor(
        ports,
        call,
        this.provide(source, ending.signal, refusedId),
        'an answer',
      );
      const [nowMs, endMs] = [this.nowMs(), expiration?.getTime() ?? Infinity];
      const lifeMs = Math.min(RENEWAL_MS, (endMs - nowMs) / 2);
      this.renewAtMs = nowMs + (lifeMs > PAUSE_MS ? lifeMs : PAUSE_MS);
      this.held = { keys: { ...server, accessKeyId, secretAccessKey, sessionToken }, source: first, endMs };
      return this.held.keys;
    } catch (error) {
      throw noKeys(first, reasonOf(error));
    } finally {
      ending.abort();
    }
  }
}

export function areSameKeys(a: S3Keys, b: S3Keys): boolean {
  return (
    a.accessKeyId === b.accessKeyId && a.secretAccessKey === b.secretAccessKey && a.sessionToken === b.sessionToken
  );
}

function noKeys(source: string, reason: string): S3Error {
  return new S3Error('unavailable', `cannot get keys for S3 from ${source}: ${reason}`);
}

/** Returns the codes and the first line of an error, without the long words that may be keys. */
function reasonOf(error: unknown): string {
  const { name, message, Code, code, statusCode, syscall } = Object(error) as Record<string, string | undefined>;
  // This error quotes the answer.
  if (name === 'SyntaxError') return 'the answer is not JSON';
  const [line = ''] = String(message ?? error).split('\n');
  const codes = [
    statusCode,
    Code,
    syscall && code,
    /^(\w*ProviderError|Error|SynodError)$/.test(name ?? '') ? '' : name,
  ];
  const unsaid = [...new Set(codes)].filter((it) => it && !line.includes(it));
  return (unsaid.length === 0 ? line : `${unsaid.join(' ')}: ${line}`)
    .replaceAll(/[\w/+=]{40,}|[A-Za-z0-9+=]{20,}|\p{Cc}/gu, (word) => (/^([A-Z][a-z]{2,})+$/.test(word) ? word : '…'))
    .slice(0, 300);
}

/** Loads the providers. The build leaves this call as it is, and puts the module into a file of its own beside each program. */
function load(): typeof AwsProviders {
  // oxlint-disable-next-line typescript/no-require-imports
  return require('./aws-providers') as typeof AwsProviders;
}
