import type { StoreReader, Timers } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { MemberCommands } from '../commands/member-commands';
import { compactionPending } from '../state/compaction';
import type { KeySpace } from '../state/key-space';

/** Maximum number of history entries that one compaction step examines. */
const STEP_EVENTS = 1_000;
/** Pause between two compaction steps, so that the members can serve requests during a compaction. */
const PAUSE_US = 10_000;

/** Removes compacted history from the members' stores. The leader proposes the removal in small steps. */
export class CompactionSteps implements BackgroundTask {
  private leads = false;
  private stepping = false;

  constructor(
    private readonly timers: Timers,
    private readonly keySpace: KeySpace,
    private readonly store: StoreReader,
    private readonly commands: MemberCommands,
  ) {}

  applied(): void {
    this.stepAfter(0);
  }

  lead(): void {
    this.leads = true;
    this.stepAfter(0);
  }

  resign(): void {
    this.leads = false;
  }

  private stepAfter(delayUs: number): void {
    if (this.stepping || !this.leads || !compactionPending(this.keySpace, this.store)) return;
    this.stepping = true;
    this.timers.after(delayUs, () => void this.step());
  }

  private async step(): Promise<void> {
    if (this.leads) await this.commands.propose({ kind: 'compact-step', events: STEP_EVENTS });
    this.stepping = false;
    this.stepAfter(PAUSE_US);
  }
}
