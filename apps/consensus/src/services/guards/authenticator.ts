import { SynodError } from '@synod/runtime';
import type { CoordinationHost } from '../../coordination-host';
import { EtcdError } from '../../state/errors';
import type { Passwords } from '../../auth/passwords';

/** Checks passwords and issues tokens. Source: etcd, `EtcdServer.Authenticate`. */
export class Authenticator {
  constructor(
    private readonly host: CoordinationHost,
    private readonly passwords: Passwords,
  ) {}

  /**
   * Logs a user in.
   * @param peer address of the caller
   * @returns a token that is valid on every member
   * @throws {EtcdError} `auth-failed`, `auth-not-enabled`
   */
  async authenticate(name: string, password: string, peer: string): Promise<string> {
    const { tokens, secure } = this.host.gatekeeper;
    for (;;) {
      const { enabled, revision, user } = await this.host.gatekeeper.readForStranger(peer, () =>
        this.host.directory((space, store) => ({ ...space.meta(store), user: space.user(store, name) }), 'service'),
      );
      // A secure cluster is about to enable authentication, so the caller should try again.
      if (!enabled) throw new EtcdError(secure ? 'no-leader' : 'auth-not-enabled');
      if (!(await this.passwords.matches(password, user?.passwordHash, peer))) throw new EtcdError('auth-failed');
      const token = tokens.issue(name, revision);
      if (token === undefined) {
        throw new SynodError(
          'failed-precondition',
          'this member has no private key to sign tokens; authenticate at a member that has one',
        );
      }
      if (!tokens.logged) return token;
      try {
        await this.host.administer({ kind: 'authenticate', user: name, revision, token }, 'service');
        return token;
      } catch (error) {
        // Users or roles changed while the password was checked. The password itself may have changed, so check it again.
        if (!(error instanceof EtcdError) || error.code !== 'auth-old-revision') throw error;
      }
    }
  }
}
