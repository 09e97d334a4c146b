import type { DisputedRow, DisputePage, Ruling } from '@synod/messages';
import { type Log, type Probes, successor, SynodError } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { DigestingMachine } from '../state/digesting-machine';
import type { Leadership, Term } from './leadership';
import type { RowWrite } from '../state/commands';
import { keyText } from '../state/rows/key-text';
import { ROWS } from '../state/rows/shard-rows';
import type { ShardStateMachine } from '../state/shard-state-machine';
import { Dispute, DISPUTE_ROW, Subjects } from '../state/disputes/dispute';
import {
  decodeEvidence,
  describe,
  differences,
  encodeEvidence,
  type Evidence,
  evidenceKey,
  type Listing,
  majorityOf,
  merged,
  readEvidence,
  type Variant,
  variantOf,
} from '../state/disputes/evidence';
import { keySubject, meaningOf } from '../state/disputes/subject';

/** Size at which an `overwrite` command or a page for an operator is closed, in bytes. */
const BATCH_BYTES = 1 << 20;
const EVIDENCE_END = Buffer.of(ROWS.evidence + 1);
const FIRST_ROW = Buffer.alloc(0);

/** Rows of the voters at one log position. */
export interface Listings {
  readonly listings: readonly Listing[];
  readonly voterCount: number;
}

/** Records, shows and settles the dispute of a shard, on the shard's leader (decision 0044). */
export class DisputeKeeper {
  /** Whether this leader has compared the whole shard since it found the latest difference. Until then, a key may have more variants. */
  isComplete = false;
  private last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly shard: ShardId,
    private readonly state: ShardStateMachine,
    private readonly rows: Pick<DigestingMachine, 'get' | 'list'>,
    private readonly leadership: Leadership,
    private readonly ports: { readonly log: Log; readonly probes: Probes },
  ) {}

  get dispute(): Dispute | undefined {
    return this.state.dispute;
  }

  /** Runs `work` after all earlier calls have finished. Comparisons and settlements of a shard must not overlap. */
  exclusively<T>(work: () => Promise<T>): Promise<T> {
    const result = this.last.then(work);
    this.last = result.catch(() => undefined);
    return result;
  }

  /**
   * Adds the rows in which the voters differ to the dispute. Writes pause meanwhile, so that no row changes between its listing and the
   * moment from which the dispute protects it. Call this method `exclusively`.
   * @returns the first key that was not compared; undefined at the end of the shard
   */
  record(list: () => Promise<Listings>): Promise<Buffer | undefined> {
    return this.leadership.whilePaused(async () => {
      const term = this.leadership.current();
      const { listings, voterCount } = await list();
      this.leadership.assertStill(term);
      const { found, next } = differences(listings, voterCount);
      // The rows of the dispute itself need no second dispute. If this replica has lost evidence, the comparison finds the rows again.
      const own = found.filter(isOfDispute).map(({ row }) => ({ key: row, value: this.rows.get(row) }));
      const added = found.flatMap((seen) => {
        const recorded = readEvidence(this.rows, seen.row);
        return isOfDispute(seen) ? [] : ((recorded === undefined ? seen : merged(recorded, seen)) ?? []);
      });
      await this.write(term, own);
      if (added.length > 0) await this.add(term, added);
      return next;
    });
  }

  /** Returns the disputed rows from `start` on. */
  async page(start: Buffer): Promise<DisputePage> {
    await this.leadership.barrier();
    const { dispute } = this;
    if (dispute === undefined) return { phase: 'none', wholeShard: false, rows: [], resume: undefined };
    const phase = dispute.ruling !== undefined ? 'settling' : this.isComplete ? 'open' : 'comparing';
    const { found, next } = await this.evidenceFrom(start);
    const rows: DisputedRow[] = [];
    let bytes = 0;
    for (const { row, variants: stored } of found) {
      const { kind, key } = meaningOf(row);
      const variants = stored.map((variant) => describe(this.rows, row, variant));
      rows.push({ kind, key, variants });
      bytes += variants.reduce((sum, { value }) => sum + value.length, key.length);
      if (bytes >= BATCH_BYTES) return { phase, wholeShard: dispute.wholeShard, rows, resume: successor(row) };
    }
    return { phase, wholeShard: dispute.wholeShard, rows, resume: next };
  }

  /**
   * Logs an operator's choice. This leader or the next one carries it out with `settle`. Does nothing if there is no dispute.
   * @throws {SynodError} `unavailable` while the shard compares or settles; `failed-precondition` if the choice would settle nothing
   */
  rule({ nodeId, key }: Ruling): Promise<void> {
    return this.exclusively(async () => {
      await this.leadership.barrier();
      const term = this.leadership.current();
      const { shard, dispute } = this;
      if (dispute === undefined) return;
      if (dispute.ruling !== undefined || !this.isComplete)
        throw new SynodError('unavailable', `shard ${shard} is still comparing or settling its rows; try again`);
      const ruling = { nodeId, key };
      const { releasesSome } = await this.plan(ruling);
      if (!releasesSome) throw settlesNothing(shard, dispute, ruling);
      await this.write(term, [{ key: DISPUTE_ROW, value: new Dispute(shard, dispute.subjects, ruling).encode() }]);
      this.ports.log.warn('an operator has named the right copy of disputed rows', { shard, nodeId });
    });
  }

  /**
   * Gives all replicas the right variant of each row that a majority or the logged ruling decides. A subject is released only as a whole,
   * after all its rows are written. Invariant `only-a-majority-or-an-operator-settles`.
   */
  settle(): Promise<void> {
    return this.exclusively(async () => {
      const term = this.leadership.current();
      const { shard, dispute } = this;
      if (dispute === undefined) return;
      const { ruling } = dispute;
      const { remaining, releasesSome } = await this.plan(ruling);
      const isOver = remaining.list().length === 0;
      if (!releasesSome && !isOver && ruling === undefined) return;
      for await (const page of this.allEvidence()) {
        const writes = page
          .filter(({ row }) => !remaining.has(meaningOf(row).subject))
          .map((evidence) => [
            { key: evidence.row, value: this.rightVariant(evidence, ruling)?.value },
            { key: evidenceKey(evidence.row), value: undefined },
          ]);
        await this.write(term, writes);
      }
      await this.write(term, [
        { key: DISPUTE_ROW, value: isOver ? undefined : new Dispute(shard, remaining).encode() },
      ]);
      this.ports.probes.sometimes(ruling === undefined ? 'dispute-settled-by-majority' : 'dispute-settled-by-operator');
      this.ports.log.info('disputed rows are settled', { shard, by: ruling?.nodeId ?? 'majority', all: isOver });
    });
  }

  private async add(term: Term, added: readonly Evidence[]): Promise<void> {
    const { shard, dispute } = this;
    const subjects = new Subjects([
      ...(dispute?.subjects.list() ?? []),
      ...added.map(({ row }) => meaningOf(row).subject),
    ]);
    this.isComplete = false;
    await this.write(term, [
      { key: DISPUTE_ROW, value: new Dispute(shard, subjects).encode() },
      ...added.map((evidence) => ({ key: evidenceKey(evidence.row), value: encodeEvidence(evidence) })),
    ]);
    this.ports.probes.sometimes('dispute-recorded');
    this.ports.log.error(
      'the replicas of a shard differ, so it has stopped serving the rows in question; if no majority settles them, run "synod disputes"',
      { shard, rows: added.length },
    );
  }

  /** Returns the subjects that a settlement would leave disputed, and whether it would release any other subject. */
  private async plan(ruling: Ruling | undefined): Promise<{ remaining: Subjects; releasesSome: boolean }> {
    const [remaining, decided] = [new Subjects(), new Subjects()];
    for await (const page of this.allEvidence()) {
      for (const evidence of page)
        (this.rightVariant(evidence, ruling) === undefined ? remaining : decided).add(meaningOf(evidence.row).subject);
    }
    return { remaining, releasesSome: decided.list().some((subject) => !remaining.has(subject)) };
  }

  /** Returns the variant of the majority, or else the variant that the ruling names. Never returns an unreadable variant. */
  private rightVariant(evidence: Evidence, ruling: Ruling | undefined): Variant | undefined {
    const { row } = evidence;
    const applies =
      ruling !== undefined && (ruling.key === undefined || keySubject(keyText(ruling.key)) === meaningOf(row).subject);
    return [majorityOf(evidence), applies ? variantOf(evidence, ruling.nodeId) : undefined].find(
      (variant) => variant !== undefined && describe(this.rows, row, variant).state !== 'unreadable',
    );
  }

  private async *allEvidence(): AsyncGenerator<Evidence[]> {
    for (let start: Buffer | undefined = FIRST_ROW; start !== undefined;) {
      const { found, next }: { found: Evidence[]; next: Buffer | undefined } = await this.evidenceFrom(start);
      yield found;
      start = next;
    }
  }

  private async evidenceFrom(start: Buffer): Promise<{ found: Evidence[]; next: Buffer | undefined }> {
    const { rows, next } = await this.rows.list(evidenceKey(start), EVIDENCE_END);
    return { found: rows.map(({ key, value }) => decodeEvidence(key.subarray(1), value)), next: next?.subarray(1) };
  }

  /** Writes rows through the log, in order. The rows of an inner array share a command. */
  private async write(term: Term, groups: readonly (RowWrite | RowWrite[])[]): Promise<void> {
    const rows: RowWrite[] = [];
    let bytes = 0;
    for (const group of groups) {
      const added = [group].flat();
      rows.push(...added);
      bytes += added.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0);
      if (bytes < BATCH_BYTES && group !== groups.at(-1)) continue;
      this.leadership.assertStill(term);
      await this.leadership.propose({ kind: 'overwrite', rows: rows.splice(0) });
      bytes = 0;
    }
  }
}

function isOfDispute({ row }: Evidence): boolean {
  return row[0] === ROWS.dispute || row[0] === ROWS.evidence;
}

function settlesNothing(shard: ShardId, dispute: Dispute, { nodeId, key }: Ruling): SynodError {
  const node = JSON.stringify(nodeId.slice(0, 128));
  const isDisputed = key === undefined || dispute.subjects.covers(keySubject(keyText(key)));
  const reason = isDisputed ? `${node} has no readable copy of the disputed rows` : 'the key is not disputed';
  return new SynodError('failed-precondition', `cannot settle shard ${shard}: ${reason}; see "synod disputes"`);
}
