import { type Anomaly, verdictOf } from '@synod/simulation';
import { type ClientHost, counted, type Workload, type WorkloadContext } from '../workload/workload';

const ACCOUNTS = Array.from({ length: 24 }, (_, index) => `account/${index}`);

/** Operation that appends its id to the journals of some accounts. */
interface Booking {
  readonly accounts: readonly string[];
  acknowledged: boolean;
}

/** Rows that were rescued, and the promises that the rescue has made about them. */
export interface RescuedJournals {
  readonly rows: ReadonlyMap<string, string>;
  /** Reports whether the shard of a key was saved. */
  isSaved(key: string): boolean;
  /** Reports whether the rescue has claimed that no acknowledged write is missing on the shard of a key. */
  isComplete(key: string): boolean;
}

/**
 * Workload of transfers and deposits. Each account is a journal of the operations that touched it, so a rescued store shows exactly which
 * parts of each operation it contains. A transfer also reads a third account, and notes the last entry there.
 */
export class Journals implements Workload {
  readonly name = 'journals';
  readonly clients = 8;
  /** Result of the rescue. Undefined if the rescue has refused. */
  rescued: RescuedJournals | undefined;
  private readonly bookings: Booking[] = [];

  constructor(private readonly context: WorkloadContext) {}

  async step({ client, random }: ClientHost): Promise<void> {
    const pick = (): string => ACCOUNTS[random.below(ACCOUNTS.length)] as string;
    const isDeposit = random.below(3) === 0;
    const accounts = [...new Set(Array.from({ length: isDeposit ? 1 : 2 + random.below(2) }, pick))];
    const booking: Booking = { accounts, acknowledged: false };
    const id = this.bookings.push(booking) - 1;
    const witness = pick();
    const done = isDeposit
      ? client.kv.append(accounts[0] as string, ` ${id}`)
      : client.transaction(async (transaction) => {
          const [seen, ...journals] = await Promise.all([witness, ...accounts].map((key) => transaction.get(key)));
          const last = entriesOf(seen).at(-1);
          const entry = last === undefined ? `${id}` : `${id}<${last.id}`;
          for (const [index, account] of accounts.entries())
            transaction.put(account, `${journals[index] ?? ''} ${entry}`);
        });
    await counted(
      this.context,
      done.then(() => void (booking.acknowledged = true)),
    );
  }

  check() {
    const { rescued } = this;
    if (rescued === undefined) return [];
    const journals = new Map(ACCOUNTS.map((account) => [account, entriesOf(rescued.rows.get(account))]));
    const lacking = (id: number): string[] =>
      (this.bookings[id]?.accounts ?? []).filter(
        (account) => rescued.isSaved(account) && journals.get(account)?.some((entry) => entry.id === id) !== true,
      );
    const entries = [...journals.values()].flat();
    const partial = entries.filter(({ id }) => lacking(id).length > 0);
    const isWhole = ACCOUNTS.every((account) => rescued.isSaved(account));
    const unfounded = entries.filter(({ seen }) => isWhole && seen !== undefined && lacking(seen).length > 0);
    const lost = [...this.bookings.entries()].filter(
      ([id, { accounts, acknowledged }]) =>
        acknowledged && accounts.every((account) => rescued.isComplete(account)) && lacking(id).length > 0,
    );
    return [
      {
        name: 'rescue-is-atomic',
        verdict: verdictOf([
          ...partial.map(({ id }) => anomaly(`operation ${id} is missing in ${lacking(id).join()}`)),
          ...unfounded.map(({ id, seen }) => anomaly(`operation ${id} has read the missing operation ${seen}`)),
        ]),
      },
      {
        name: 'rescue-keeps-its-word',
        verdict: verdictOf(lost.map(([id]) => anomaly(`acknowledged operation ${id} is missing on complete shards`))),
      },
    ];
  }
}

function entriesOf(journal = ''): { id: number; seen: number | undefined }[] {
  return journal
    .split(' ')
    .slice(1)
    .map((entry) => entry.split('<').map(Number))
    .map(([id = NaN, seen]) => ({ id, seen }));
}

function anomaly(detail: string): Anomaly {
  return { name: 'wrong journal', detail, operations: [] };
}
