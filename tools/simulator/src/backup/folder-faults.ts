import { type BackupFolder, DiskFolder } from '@synod/backup';
import { FaultyFolder, segmentsIn } from '@synod/backup/testing';
import type { Disk } from '@synod/runtime';
import { Draws, type World } from '@synod/simulation';

export const FOLDER_STATES = ['folder-full', 'folder-absent', 'folder-flaky', 'removal-denied', 'segments-merged'];

const OUTAGE_US_MAX = 800_000;

/** Faults of a followed folder: outages, keys that may not delete, and one bad file. */
export class FolderFaults {
  /** Name of the file that was damaged, removed or made unreadable. */
  harmed: string | undefined;
  readonly mayDelete: boolean;
  private readonly draws: Draws;
  private outage: { readonly kind: 'full' | 'absent' | 'flaky'; readonly untilUs: number } | undefined;
  private unreadable: string | undefined;
  /** Beginning of each written segment, by its end. */
  private readonly beginnings = new Map<bigint, bigint>();
  private openCount = 0;

  constructor(private readonly world: World) {
    this.draws = new Draws(world.seed, 'plan', 'folder');
    this.mayDelete = world.seed % 5 !== 0;
  }

  open(disk: Disk): BackupFolder {
    const folder = new FaultyFolder(new DiskFolder(disk, String(this.openCount++)));
    folder.before = (operation, name) => this.errorOf(operation, name);
    return folder;
  }

  startOutage(): void {
    const { draws, world } = this;
    this.outage = {
      kind: draws.pick(['full', 'absent', 'flaky'] as const),
      untilUs: world.now + draws.below(OUTAGE_US_MAX),
    };
  }

  endOutage(): void {
    this.outage = undefined;
  }

  /** Harms any one file. Full backups and the latest files are chosen more often than their number gives. */
  async harmOneFile(disk: Disk): Promise<void> {
    const [folder, { draws }] = [new DiskFolder(disk, 'harm'), this];
    const kind = draws.pick([/^changes[-\d]+$/, /^coordination-changes[-\d]+$/, /\.(rows|json)$/]);
    const files = (await folder.list({})).filter(({ name }) => kind.test(name));
    const { name } = draws.pick(draws.chance(1, 2) ? files : files.slice(-2));
    this.harmed = name;
    const harm = draws.pick(['damaged', 'missing', 'unreadable'] as const);
    if (harm === 'unreadable') this.unreadable = name;
    else if (harm === 'missing') await folder.remove(name);
    else await folder.write(name, (await folder.read(name)).fill(0xee, 0, 1));
  }

  private noteWrite(name: string): void {
    const [segment] = segmentsIn([{ name, bytes: 0 }]);
    if (segment === undefined) return;
    // Only a merge ends a segment exactly where a shorter one has ended.
    if ((this.beginnings.get(segment.throughTs) ?? 0n) > segment.afterTs)
      this.world.probes.sometimes('segments-merged');
    this.beginnings.set(segment.throughTs, segment.afterTs);
  }

  private errorOf(operation: string, name: string): string | false {
    const { probes, now } = this.world;
    const kind = this.outage !== undefined && now < this.outage.untilUs ? this.outage.kind : undefined;
    if (
      kind === 'absent' ||
      (kind === 'full' && operation === 'write') ||
      (kind === 'flaky' && this.draws.chance(1, 3))
    ) {
      probes.sometimes(`folder-${kind}`);
      return { absent: 'ENOENT', full: 'ENOSPC', flaky: 'EIO' }[kind];
    }
    if (operation === 'write') this.noteWrite(name);
    if (operation === 'write' && name === this.unreadable) this.unreadable = undefined;
    if (operation === 'remove' && !this.mayDelete) {
      probes.sometimes('removal-denied');
      return 'EACCES';
    }
    return operation === 'read' && name === this.unreadable && 'EIO';
  }
}
