// Several tasks of a pipeline may skip the same record: both sides of a join read one file, or several stages do. The record then counts once.

/** Returns the id of a skipped input record. Returns undefined for anything else, such as a key, which belongs to one reduce task. */
function inputIdOf(record: unknown): string | undefined {
  const { stage, id } = record as { readonly stage?: unknown; readonly id?: string };
  return stage === 'map' && id !== '' ? id : undefined;
}

/** Skipped records that tasks have reported, with the number of reports of each. */
export class SkipTally {
  /** Number of reports that repeat another one. */
  repeatCount = 0;
  private readonly reportCounts = new Map<string, number>();

  has(record: unknown): boolean {
    const id = inputIdOf(record);
    return id !== undefined && this.reportCounts.has(id);
  }

  /** Adds a report. Returns true if it is the first one of its record. */
  add(record: unknown): boolean {
    const id = inputIdOf(record);
    if (id === undefined) return true;
    const earlier = this.reportCounts.get(id) ?? 0;
    this.reportCounts.set(id, earlier + 1);
    if (earlier > 0) this.repeatCount++;
    return earlier === 0;
  }

  /** Takes back a report, because its task has run again. */
  remove(record: unknown): void {
    const id = inputIdOf(record);
    if (id === undefined) return;
    const others = this.reportCounts.get(id)! - 1;
    if (others === 0) {
      this.reportCounts.delete(id);
      return;
    }
    this.reportCounts.set(id, others);
    this.repeatCount--;
  }

  /** Adds reports, and returns those that are the first of their record. */
  firstOf<R>(records: readonly R[]): R[] {
    const first: R[] = [];
    for (const record of records) if (this.add(record)) first.push(record);
    return first;
  }
}
