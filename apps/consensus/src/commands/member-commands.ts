import type { Group } from '@synod/groups';
import type { StoreReader } from '@synod/runtime';
import { MEMBER, NOBODY, type Authorities } from '../state/auth/authority';
import type { Command } from '../state/command';
import { encodeCommand } from '../state/command-codec';
import type { ApplyResult } from '../state/results';

/** Proposes the leader's internal commands. Unlike client commands, they need no permissions. */
export class MemberCommands {
  constructor(
    private readonly group: Pick<Group<ApplyResult>, 'propose' | 'proposeAll'>,
    private readonly authorities: Authorities,
    private readonly store: StoreReader,
  ) {}

  /**
   * Proposes a command. Never throws.
   * @returns true once this member has applied it; false if it was rejected or its outcome is unknown
   */
  async propose(command: Command): Promise<boolean> {
    const { kind } = await this.group.propose(this.encode(command));
    return kind === 'applied';
  }

  /** Proposes commands like `propose`. Either all of them are applied, in one log instance, or none is. */
  async proposeAll(commands: readonly Command[]): Promise<boolean> {
    const { kind } = await this.group.proposeAll(commands.map((command) => this.encode(command)));
    return kind === 'applied';
  }

  private encode(command: Command): Buffer {
    return encodeCommand(command, this.authorities.meta(this.store).enabled ? MEMBER : NOBODY);
  }
}
