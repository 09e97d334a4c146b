import type { Cancel, Log, StoreReader, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { MemberCommands } from '../commands/member-commands';
import type { KeySpaces } from '../state/key-spaces';

const CHECK_US = 1_000_000;

/**
 * Moves Synod's internal keys to a separate key space, once per cluster; see `KeySpaces`. In a new cluster, the move is the
 * first command.
 *
 * Old rows: a cluster that began with peer protocol 1 may still have a single key space. Its first leader of this release moves the keys.
 */
export class Separation implements BackgroundTask {
  private leads = false;
  /** Whether the cluster may be new, that is, its store may be empty. Once this is false, later checks skip reading the store. */
  private maybeNew = true;
  private proposing = false;
  private cancelNext: Cancel = () => undefined;

  constructor(
    private readonly ports: { readonly timers: Timers; readonly log: Log },
    private readonly keySpaces: KeySpaces,
    private readonly store: StoreReader,
    private readonly commands: MemberCommands,
  ) {}

  lead(): void {
    this.leads = true;
    void this.check();
  }

  resign(): void {
    this.leads = false;
    this.cancelNext();
  }

  /**
   * Whether requests must wait for the `separate` command, which gives internal keys their own key space. In a new cluster, this command
   * must be the first in the log.
   */
  get comesFirst(): boolean {
    if (!this.maybeNew) return false;
    const { revision, separated } = this.keySpaces.clients.meta(this.store);
    return (this.maybeNew = revision === 1n && !separated);
  }

  private async check(): Promise<void> {
    if (!this.leads || this.proposing || this.keySpaces.areSeparate(this.store)) return;
    const isNew = this.comesFirst;
    this.proposing = true;
    const applied = await this.commands.propose({ kind: 'separate' });
    this.proposing = false;
    if (applied && !isNew) this.ports.log.info('separated the keys of the cluster from the keys of clients');
    this.cancelNext();
    this.cancelNext = this.ports.timers.after(CHECK_US, () => void this.check());
  }
}
