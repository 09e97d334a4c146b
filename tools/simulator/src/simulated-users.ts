import { type Guard, Rights, SecureGuard, type User } from '@synod/access';
import { storageProtocol, type StorageRequest } from '@synod/messages';
import { type Caller, type Numbered, SynodError, type TokenSource, type Transport } from '@synod/runtime';
import type { NodePorts, World } from '@synod/simulation';

/** Key prefix to which guests are restricted. */
export const GUEST_PREFIX = 'guest/';
const GUEST_RIGHTS = new Rights([{ kind: 'store', prefix: Buffer.from(GUEST_PREFIX), use: 'read-write' }]);
/** Lifetime of the root user's tokens. It is short, so that tokens expire while requests are in progress. */
const ROOT_TOKEN_US = 1_500_000;
const LOOKUP_US_MAX = 5_000;
const ROLES: Readonly<Record<string, string>> = { storage: 'storage-shard', coordinator: 'txn-coordinator' };

/** Simulated users of a secure cluster. Only TLS and the user table are simulated. The access checks and clients are production code. */
export class SimulatedUsers {
  /** Latest shard request of each kind that the `root` user has sent. The simulated attacker steals ids from these requests. */
  readonly overheard = new Map<StorageRequest['kind'], StorageRequest>();
  /** Users whose lookups fail, as if the coordination service were unreachable. */
  readonly unverifiable = new Set<string>();
  /** Rights of the users that are no guests. */
  readonly rights = new Map([['root', Rights.ALL]]);

  constructor(private readonly world: Pick<World, 'now'>) {}

  /** Returns the access guard of a simulated node. The guard identifies calling machines by name instead of by certificate. */
  guard({ clock, timers, random }: NodePorts): Guard {
    const guard = new SecureGuard({
      clock,
      timers,
      refused: () => undefined,
      resolve: async (credential) => {
        await new Promise<void>((resolve) => timers.after(random.below(LOOKUP_US_MAX), resolve));
        return 'token' in credential ? this.userOf(credential.token) : undefined;
      },
    });
    return { admit: (caller, ...request) => guard.admit(caller && certified(caller), ...request) };
  }

  tokens(user: string, { probes }: NodePorts): TokenSource {
    const issue = (): string => `${user} ${user === 'root' ? this.world.now + ROOT_TOKEN_US : Infinity}`;
    const source = {
      token: issue(),
      renewToken: (rejected?: string): Promise<string> => {
        probes.sometimes('token-renewed');
        if (rejected === source.token) source.token = issue();
        return Promise.resolve(source.token);
      },
    };
    return source;
  }

  /** Wraps a client's transport to record its shard requests in `overheard`, for use by the simulated attacker. */
  tapped(transport: Transport): Transport {
    const { name } = storageProtocol();
    return {
      serve: (protocol, accept) => transport.serve(protocol, accept),
      connect: (protocol, ...rest) => {
        const connection = transport.connect(protocol, ...rest);
        if (protocol.name !== name) return connection;
        return {
          close: () => connection.close(),
          send: (message) => {
            const { body } = message as Numbered<StorageRequest>;
            this.overheard.set(body.kind, body);
            return connection.send(message);
          },
        };
      },
    };
  }

  private userOf(token: string): User | undefined {
    const [name = '', expiresAtUs] = token.split(' ');
    if (this.unverifiable.has(name)) throw new SynodError('unavailable', 'simulated outage');
    if (this.world.now > Number(expiresAtUs)) return undefined;
    return { kind: 'user', name, rights: this.rights.get(name) ?? GUEST_RIGHTS };
  }
}

function certified(caller: Caller): Caller {
  const role = ROLES[caller.peer.replace(/-\d+$/, '')];
  return role === undefined ? caller : { ...caller, node: { role, nodeId: caller.peer } };
}
