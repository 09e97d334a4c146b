import { serviceDefinition } from '@synod/messages';
import { statusOf } from '@synod/rpc';
import { type Channels, SynodError } from '@synod/runtime';

/** User and password for the coordination store. */
export interface PasswordCredentials {
  readonly user: string;
  readonly password: string;
}

/** Password, or a token that was issued earlier. A client cannot renew a token without the password. */
export type EtcdCredentials = PasswordCredentials | { readonly token: string };

const AUTH = serviceDefinition('etcdserverpb.Auth');
const NOT_CHECKED = 'etcdserver: authentication is not enabled';
const WRONG_PASSWORD = 'etcdserver: authentication failed, invalid user ID or password';
/** Error messages from etcd for a missing or stale auth token. The rejected call had no effect. */
const NEEDS_TOKEN = [
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
  'etcdserver: user name is empty',
];

/** Access token of this client for the coordination store. A client with a password logs in only when a member requires a token. */
export class EtcdSession {
  private current: string | undefined;
  private readonly credentials: PasswordCredentials | undefined;

  constructor(
    private readonly channels: Channels,
    private readonly fixed: Readonly<Record<string, string>>,
    credentials: EtcdCredentials | undefined,
  ) {
    if (credentials !== undefined && 'token' in credentials) this.current = credentials.token;
    else this.credentials = credentials;
  }

  get token(): string | undefined {
    return this.current;
  }

  /** Whether the session has a password with which to request new tokens. */
  get renewable(): boolean {
    return this.credentials !== undefined;
  }

  /** Metadata for every call, including the access token if there is one. */
  get metadata(): Readonly<Record<string, string>> {
    return this.token === undefined ? this.fixed : { ...this.fixed, token: this.token };
  }

  /** Reports whether a failed call may succeed with a new access token. Always false without a password. */
  mayRenewAfter(error: unknown): boolean {
    if (error instanceof SynodError && error.kind === 'unauthenticated')
      return this.renewable && !isWrongPassword(error);
    return this.mayRenewOver(statusOf(error)?.details ?? '');
  }

  /** Reports whether a failed watch may succeed with a new access token. */
  mayRenewOver(reason: string): boolean {
    return this.renewable && NEEDS_TOKEN.some((text) => reason.endsWith(text));
  }

  /**
   * Requests a new access token from a member.
   * @throws {SynodError} `unauthenticated` if the user or the password is wrong; any other error of the call
   */
  async renew(address: string, deadlineMs: number, signal?: AbortSignal): Promise<void> {
    if (this.credentials === undefined) return;
    const { user: name, password } = this.credentials;
    try {
      const options = { deadlineMs, signal, idempotent: true, metadata: this.fixed };
      this.current = (await this.channels.callUnary(address, AUTH.Authenticate, { name, password }, options)).token;
    } catch (error) {
      if (isWrongPassword(error)) throw new SynodError('unauthenticated', error.message, { cause: error.cause });
      if (statusOf(error)?.details !== NOT_CHECKED) throw error;
      this.current = undefined;
    }
  }
}

function isWrongPassword(error: unknown): error is Error {
  return statusOf(error)?.details === WRONG_PASSWORD;
}
