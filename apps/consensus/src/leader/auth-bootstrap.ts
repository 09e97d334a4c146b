import type { Cancel, Log, StoreReader, Timers } from '@synod/runtime';
import type { AuditLog } from '../auth/security';
import type { BackgroundTask } from '../background-task';
import type { MemberCommands } from '../commands/member-commands';
import { ROOT, type AuthCommand } from '../state/auth/auth-commands';
import type { AuthSpace } from '../state/auth/auth-space';
import type { Applied } from '../state/state-machine';

const CHECK_US = 1_000_000;

/**
 * Commands that create `root` and enable authentication. Each command is idempotent, so a new leader can safely run the whole list again.
 */
const STEPS: readonly AuthCommand[] = [
  { kind: 'user-add', user: ROOT, passwordHash: undefined },
  { kind: 'role-add', role: ROOT },
  { kind: 'user-grant-role', user: ROOT, role: ROOT },
  { kind: 'auth-enable' },
];

/** Creates the user `root` and enables authentication in a secure cluster. The user has no password, and signs in with a certificate. */
export class AuthBootstrap implements BackgroundTask {
  private leads = false;
  private cancelNext: Cancel = () => undefined;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log; readonly audit: AuditLog },
    private readonly space: AuthSpace,
    private readonly store: StoreReader,
    private readonly commands: MemberCommands,
  ) {}

  lead(): void {
    this.leads = true;
    void this.check();
  }

  applied({ authChanged }: Pick<Applied, 'authChanged'>): void {
    // While members restart one by one, a member that is not secure yet can still disable authentication.
    if (authChanged) this.checkLater();
  }

  resign(): void {
    this.leads = false;
    this.cancelNext();
  }

  private async check(): Promise<void> {
    if (this.space.meta(this.store).enabled) return;
    await this.enable();
    this.checkLater();
  }

  private checkLater(): void {
    this.cancelNext();
    if (this.leads) this.cancelNext = this.ports.timers.after(CHECK_US, () => void this.check());
  }

  private async enable(): Promise<void> {
    for (const step of STEPS) if (!(await this.commands.propose(step))) return;
    if (!this.space.meta(this.store).enabled) return;
    this.ports.audit.recordOwn('AuthEnable', { user: ROOT });
    const inherited = this.space
      .users(this.store)
      .filter((user) => user.name !== ROOT || user.passwordHash !== undefined);
    if (inherited.length === 0) return;
    this.ports.log.warn('some users were created while everybody had access; review them with `synod user list`', {
      users: inherited.length,
    });
  }
}
