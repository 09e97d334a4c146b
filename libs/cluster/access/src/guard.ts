import {
  type Caller,
  type Clock,
  type Identify,
  NODE_ROLES,
  SynodError,
  type Timers,
  type Tracer,
} from '@synod/runtime';
import { OpenCalls } from './open-calls';
import { type Follow, grantHint, Permit } from './permit';
import { type Audience, belongsTo, type Principal, type User } from './principal';
import { type Credential, type ResolveUser, UserCache } from './user-cache';

/** Identifies the callers of a service, and admits or refuses their requests. */
export interface Guard {
  /**
   * Checks that the caller may make a request. Returns synchronously for nodes and cached users. A long-running call must also use
   * `Permit.follow`.
   * @param caller undefined if the transport knows nothing about the caller
   * @param method name of the method, for logs and error messages
   * @throws {SynodError} `unauthenticated`, `permission-denied`; `unavailable` or `overloaded` if the caller cannot be checked now
   */
  admit(caller: Caller | undefined, method: string, audiences: readonly Audience[]): Permit | Promise<Permit>;
}

/** Guard of a cluster without users. Admits every request. */
export const openGuard: Guard = { admit: () => Permit.OPEN };

/** Returns a function that identifies a caller. It admits every user, job and node that has valid credentials. */
export function identifyWith(guard: Guard, service: string): Identify {
  return (caller) => guard.admit(caller, service, ['user', 'job', ...NODE_ROLES]);
}

export interface GuardPorts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly resolve: ResolveUser;
  /** Tracer whose active span learns its user. */
  readonly tracer?: Tracer | undefined;
  /** Called for each refusal. The error's message contains no secrets and no keys. */
  readonly refused: (error: SynodError, request: { readonly method: string; readonly peer: string }) => void;
}

/** Maximum length of a token. A JWT with a 4,096-bit RSA signature has about 800 characters. */
const TOKEN_LENGTH_MAX = 4_096;
const NO_CREDENTIAL = 'this cluster requires a user; connect with a password, a token or a user certificate';
const INVALID_CREDENTIAL = 'the token is invalid or has expired, or the user does not exist; sign in again';
const INVALID_CERTIFICATE =
  'the user in the certificate does not exist, or was removed after its issue; see `synod user add` and `synod certs renew`';

/** Guard that checks the callers of a secure cluster. If a caller has both a token and a certificate, the token is used, as in etcd. */
export class SecureGuard implements Guard {
  private readonly users: UserCache;
  private readonly open: OpenCalls;

  constructor(private readonly ports: GuardPorts) {
    this.users = new UserCache(ports.clock, ports.resolve);
    this.open = new OpenCalls(ports, this.users);
  }

  admit(caller: Caller | undefined, method: string, audiences: readonly Audience[]): Permit | Promise<Permit> {
    const { peer = 'unknown', node, token, commonName, certifiedAtMs = 0 } = caller ?? {};
    const refused = (error: SynodError): void => this.ports.refused(error, { method, peer });
    const unauthenticated = (message: string): never => {
      const error = new SynodError('unauthenticated', message);
      refused(error);
      throw error;
    };
    const permitFor = (principal: Principal, follow?: Follow): Permit => {
      const permit = new Permit(principal, refused, follow);
      if (caller !== undefined && principal.kind === 'user') caller.user = principal.name;
      // A repeated check runs outside the call's span.
      if (follow !== undefined && principal.kind === 'user') this.ports.tracer?.active()?.identify(principal.name);
      if (audiences.some((audience) => belongsTo(principal, audience))) return permit;
      return permit.deny(`call ${method}`, remedyFor(audiences));
    };

    if (token === undefined && node !== undefined) return permitFor({ kind: 'node', ...node });
    if (token !== undefined && token.length > TOKEN_LENGTH_MAX) return unauthenticated(INVALID_CREDENTIAL);
    const credential: Credential =
      token === undefined ? { certifiedUser: commonName ?? unauthenticated(NO_CREDENTIAL), certifiedAtMs } : { token };
    const invalid = token === undefined ? INVALID_CERTIFICATE : INVALID_CREDENTIAL;
    const follow: Follow = (permit, end) => {
      const refusalFor = (user: User | undefined): SynodError | undefined =>
        errorOf(() => {
          const present = user ?? unauthenticated(invalid);
          // The keys come first, because their refusal names the right that is missing.
          permit.renew(new Permit(present, refused));
          permitFor(present);
        });
      return this.open.add(credential, peer, { refusalFor, end });
    };
    const cached = this.users.peek(credential);
    if (cached !== undefined) return permitFor(cached, follow);
    return this.users.lookUp(credential, peer).then((user) => permitFor(user ?? unauthenticated(invalid), follow));
  }
}

function errorOf(check: () => void): SynodError | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    if (error instanceof SynodError) return error;
    throw error;
  }
}

const NO_STORE_RIGHT =
  'that needs a right in the store, which --operate and --jobs do not give; an administrator can grant one with `synod role grant ROLE` and --read-collection NAME, --collection NAME, --queue NAME, --read PREFIX, --write PREFIX or --read-all';

function remedyFor(audiences: readonly Audience[]): string | undefined {
  if (audiences.includes('store-user')) return NO_STORE_RIGHT;
  if (audiences.includes('submitter')) return grantHint('--jobs');
  if (audiences.includes('administrator')) return 'only users with the role root may';
  return audiences.includes('operator') ? grantHint('--operate') : undefined;
}
