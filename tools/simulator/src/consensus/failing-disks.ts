import type { Draws, World } from '@synod/simulation';
import { TABLES_FOLDER } from '../../../../apps/consensus/src/data-format';
import { Broken } from '../broken';
import type { Machine } from './machine';

const SECOND_US = 1_000_000;

/** Fault injector that makes a log write or sync fail. The affected process must exit, because it cannot know which data reached the disk. */
export class FailingDisks {
  /** Processes whose disk has failed. All of them must end. */
  private readonly doomed: { readonly machine: string; readonly isDead: () => boolean }[] = [];

  constructor(
    private readonly world: World,
    private readonly draws: Draws,
    private readonly machines: readonly Machine[],
  ) {}

  /** Schedules disk failures at random times within the next `withinUs` microseconds. */
  begin(withinUs: number): void {
    for (let count = this.draws.between(2, 4); count > 0; count--) {
      const atUs = this.draws.below(withinUs);
      const machine = this.draws.pick(this.machines);
      const work = this.draws.pick(['sync', 'sync', 'write'] as const);
      const code = this.draws.pick(['EIO', 'EIO', 'ENOSPC']);
      const backAfterUs = this.draws.between(1, SECOND_US);
      const darkAfterUs = this.draws.chance(1, 2) ? this.draws.logUniform(1_000, SECOND_US) : undefined;
      this.world.after(atUs, () => {
        if (machine.member === undefined || machine.failing !== undefined) return;
        machine.failing = { backAfterUs, ...(darkAfterUs === undefined ? {} : { darkAfterUs }) };
        machine.node.disk.failNext(work, code, (isForgotten, removed) => {
          // The file of an unused table does no harm, and the next start removes it.
          if (removed?.startsWith(`${TABLES_FOLDER}/`) !== true) this.failed(machine, isForgotten);
        });
      });
    }
  }

  /** Checks that every process whose disk failed has exited. Call this only after every member has written to its log again. */
  check(): void {
    const survivor = this.doomed.find(({ isDead }) => !isDead());
    if (survivor === undefined) return;
    throw new Broken(
      'invariant',
      'failed-log-ends-the-process',
      `${survivor.machine} still runs after its disk failed`,
    );
  }

  private failed({ name, node }: Machine, isForgotten: boolean): void {
    const process = node.incarnation;
    this.world.probes.sometimes(isForgotten ? 'failed-sync-marked-clean' : 'disk-failed');
    this.doomed.push({ machine: name, isDead: () => process === undefined || process.state === 'dead' });
  }
}

/** Reports whether an error's cause chain includes a disk error (EIO or ENOSPC). */
export function isOfFailingDisk(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if ('code' in cause && (cause.code === 'EIO' || cause.code === 'ENOSPC')) return true;
  }
  return false;
}
