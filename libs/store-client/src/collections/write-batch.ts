import {
  type ConditionalWrite,
  isDefinitionKey,
  type ReadVersion,
  TRANSACTION_KEYS_MAX,
  type Write,
} from '@synod/messages';
import { conditionalOf, packed, type PlannedWrite } from '@synod/records';
import { ANY_VERSION } from '@synod/two-phase-commit';

/** Planned writes of one collection, joined into one conditional write. */
export class WriteBatch {
  private readonly checks = new Map<string, ReadVersion>();
  private readonly writes: Write[] = [];
  /** First check, that of the definition. Each plan repeats it. */
  private first: ReadVersion | undefined;
  private isPlanned = true;

  /** Whether the batch is planned, and writes nothing. */
  get isEmpty(): boolean {
    return this.isPlanned && this.writes.length === 0;
  }

  /** Reports whether a further plan keeps the batch within the keys of a transaction, as which it may commit across shards. */
  hasRoomFor({ checks, writes }: PlannedWrite): boolean {
    return this.checks.size + this.writes.length + checks.length + writes.length < TRANSACTION_KEYS_MAX;
  }

  /** @param plan undefined for a write that needs a transaction. The whole batch then needs one. */
  add(plan: PlannedWrite | undefined): void {
    if (plan === undefined) this.isPlanned = false;
    if (plan === undefined || !this.isPlanned) return;
    for (const check of plan.checks)
      if (check.key !== this.first?.key || check.version !== this.first.version) this.addCheck(check);
    for (const write of plan.writes) this.writes.push(write);
  }

  /** Reports whether the outcome of this batch may depend on that of an earlier one. */
  dependsOn(earlier: WriteBatch): boolean {
    if (!this.isPlanned || !earlier.isPlanned) return true;
    // A plan checks each row that it changes and that others rely on. It never changes the definition or a parent.
    return this.checks.keys().some((name) => {
      const check = earlier.checks.get(name);
      return check !== undefined && check.version !== ANY_VERSION && !isDefinitionKey(check.key);
    });
  }

  /** Returns undefined if the batch writes nothing, or needs a transaction, as it does if two records compete for a unique value. */
  mutation(): ConditionalWrite | undefined {
    if (!this.isPlanned) return undefined;
    return conditionalOf({ checks: [...this.checks.values()], writes: this.writes });
  }

  /** Keeps one check of each row. A parent that the batch inserts needs none, because its insert checks that the entry is still free. */
  private addCheck(check: ReadVersion): void {
    this.first ??= check;
    const name = packed(check.key);
    const known = this.checks.get(name)?.version;
    if (known === undefined || known === ANY_VERSION) this.checks.set(name, check);
    else if (check.version !== known && check.version !== ANY_VERSION) this.isPlanned = false;
  }
}
