import { type Definition, type Layout, parentPlace, type Place, type Reference } from '@synod/records';
import { SynodError } from '@synod/runtime';
import type { ImportLine } from './record-file';

/** Memory for the lines that wait. Each counts `LINE_BYTES` besides its record. */
const WAITING_BYTES_MAX = 128 << 20;
const LINE_BYTES = 256;

/** Lines whose parent is a later record of the same file. They wait until it is written. */
export class SelfReferences {
  private readonly references: readonly Reference[];
  /** Waiting lines, by their own key. */
  private readonly lines = new Map<Place, ImportLine>();
  /** Keys of the lines that wait or have waited for a parent, by its key. */
  private readonly children = new Map<Place, Place[]>();
  private bytes = 0;

  constructor(
    private readonly layout: Layout,
    private readonly definition: Pick<Definition, 'key' | 'references'>,
    private readonly bytesMax = WAITING_BYTES_MAX,
  ) {
    this.references = definition.references?.filter(({ collection }) => collection === layout.name) ?? [];
  }

  /** Whether the collection refers to itself. */
  get isPossible(): boolean {
    return this.references.length > 0;
  }

  /** Reports whether a later record of the file may mend the error of a write. */
  canWait(error: unknown): boolean {
    const { reason, rule } = error instanceof SynodError ? error.details : {};
    return reason === 'parent-missing' && this.references.some(({ name }) => name === rule);
  }

  /**
   * Returns the lines of a batch that cannot be written yet: an ancestor is neither stored nor in the batch.
   * @param missing returns those of some places that have no record
   */
  async earlyLines(
    lines: readonly ImportLine[],
    missing: (places: readonly Place[]) => Promise<Place[]>,
  ): Promise<Set<ImportLine>> {
    const children = new Map<Place, ImportLine[]>();
    for (const line of lines) for (const parent of this.parentsOf(line)) children.getOrInsert(parent, []).push(line);
    const own = new Set(lines.map((line) => this.placeOf(line)));
    const absent = new Set(await missing([...children.keys()]));
    const early = new Set([...absent.difference(own)].flatMap((parent) => children.get(parent) ?? []));
    // The loop also visits the lines that it adds.
    for (const line of early) {
      const place = this.placeOf(line);
      if (absent.has(place)) for (const child of children.get(place) ?? []) early.add(child);
    }
    return early;
  }

  /** @throws {SynodError} `failed-precondition` if too many lines wait */
  add(line: ImportLine): void {
    const place = this.placeOf(line);
    this.lines.set(place, line);
    for (const parent of this.parentsOf(line)) this.children.getOrInsert(parent, []).push(place);
    this.bytes += LINE_BYTES + line.bytes;
    if (this.bytes <= this.bytesMax) return;
    throw new SynodError(
      'failed-precondition',
      `${line.place}: ${this.lines.size} records come before their parents, which is too many to keep in memory; put the parents first. ` +
        'Into a new collection, an export can also be imported with --without-references, and then again without that flag',
    );
  }

  /** Removes and returns the lines that wait for one that is now stored. */
  takeChildren(parent: ImportLine): ImportLine[] {
    if (this.children.size === 0) return [];
    const place = this.placeOf(parent);
    const children = this.children.get(place) ?? [];
    this.children.delete(place);
    return children.flatMap((child) => this.take(child) ?? []);
  }

  /** Removes and returns the first line with all its waiting ancestors. At the end of a file, these refer to each other in a circle. */
  takeCircle(): ImportLine[] {
    const circle: ImportLine[] = [];
    const pending = [...this.lines.keys().take(1)];
    for (const place of pending) {
      const line = this.take(place);
      if (line === undefined) continue;
      circle.push(line);
      pending.push(...this.parentsOf(line));
    }
    return circle;
  }

  private take(place: Place): ImportLine | undefined {
    const line = this.lines.get(place);
    if (this.lines.delete(place)) this.bytes -= LINE_BYTES + (line as ImportLine).bytes;
    return line;
  }

  private placeOf({ record }: ImportLine): Place {
    return this.layout.recordPlace(this.definition.key, record);
  }

  private parentsOf({ record }: ImportLine): Place[] {
    return this.references.flatMap((reference) => parentPlace(reference, record) ?? []);
  }
}
