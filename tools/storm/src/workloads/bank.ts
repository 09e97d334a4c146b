import type { Snapshot, Synod } from '@synod/sdk';
import { checkBank, History } from '@synod/simulation';
import { GRANTED } from '../machines/users';
import { CALL, type Context, nowUs, type Workload } from './workload';

/** Account keys, on different shards. They are kept between rounds, so that the same keys are exposed to all faults of the storm. */
const ACCOUNTS = Array.from({ length: 8 }, (_, index) => `${GRANTED}bank/${index}`);
const OPENING_BALANCE = 100;

type Input = 'audit' | { readonly from: string; readonly to: string; readonly amount: number };
interface Output {
  readonly balances?: ReadonlyMap<string, number>;
  readonly moved?: boolean;
}

/** Opens the accounts. Runs once, before the first round, so that a lost account is never opened again. */
export async function openAccounts(synod: Synod): Promise<void> {
  await Promise.all(ACCOUNTS.map((account) => synod.kv.insert(account, String(OPENING_BALANCE))));
}

/** Transfers money between accounts, with plain reads, locking reads and increments, and reads all accounts. The total must never change. */
export class Bank implements Workload {
  readonly beatMs = 1_000;
  private readonly history = new History<Input, Output>(nowUs);

  constructor(private readonly context: Context) {}

  async step(synod: Synod): Promise<void> {
    const { random, tally } = this.context;
    if (random.below(3) === 0) {
      await tally.record(this.history, { input: 'audit', wrote: () => false, run: () => synod.snapshot(audit, CALL) });
      return;
    }
    const first = random.below(ACCOUNTS.length);
    const second = (first + 1 + random.below(ACCOUNTS.length - 1)) % ACCOUNTS.length;
    const [from = '', to = '', amount] = [ACCOUNTS[first], ACCOUNTS[second], 1 + random.below(10)];
    const [lock, increments] = [random.below(3) === 0, random.below(3) === 0];
    await tally.record(this.history, {
      input: { from, to, amount },
      wrote: ({ moved }) => moved === true,
      run: () =>
        synod.transaction(async (tx) => {
          const [debit, credit] = await Promise.all([tx.get(from, { lock }), increments ? undefined : tx.get(to)]);
          if (Number(debit) < amount) return { moved: false };
          tx.put(from, String(Number(debit) - amount));
          if (increments) tx.increment(to, amount);
          else tx.put(to, String(Number(credit) + amount));
          return { moved: true };
        }, CALL),
    });
  }

  async finish(synod: Synod): Promise<void> {
    this.history.invoke(`final ${nowUs()}`, 'audit').ok(await synod.snapshot(audit));
  }

  check() {
    return { 'bank-total-constant': checkBank(this.operations(), ACCOUNTS.length * OPENING_BALANCE) };
  }

  operations() {
    return this.history.operations();
  }
}

async function audit(snapshot: Snapshot): Promise<Output> {
  const entries = ACCOUNTS.map(async (account) => [account, Number(await snapshot.get(account))] as const);
  return { balances: new Map(await Promise.all(entries)) };
}
