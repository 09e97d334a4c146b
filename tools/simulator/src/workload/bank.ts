import type { Transaction } from '@synod/sdk';
import { checkBank, History } from '@synod/simulation';
import { impatiently } from './impatience';
import { endOfFailure, Processes, type ClientHost, type Workload, type WorkloadContext } from './workload';

const ACCOUNTS = Array.from({ length: 8 }, (_, index) => `bank/${index}`);
const OPENING_BALANCE = 100;

/**
 * Transfers money between accounts on different shards, and reads all accounts. The total must never change. Jepsen's
 * bank test is the model.
 */
export class Bank implements Workload {
  readonly name = 'bank';
  readonly clients = 3;
  private readonly history: History<'transfer' | 'read', { readonly balances?: ReadonlyMap<string, number> }>;
  private readonly processes = new Processes();

  constructor(private readonly context: WorkloadContext) {
    this.history = new History(() => context.world.now);
  }

  async prepare({ client }: ClientHost): Promise<void> {
    await client.transaction(async (transaction) => {
      for (const account of ACCOUNTS) transaction.put(account, String(OPENING_BALANCE));
    });
  }

  async step(host: ClientHost, client: number): Promise<void> {
    const reads = host.random.below(3) === 0;
    const pending = this.history.invoke(this.processes.nameOf(client), reads ? 'read' : 'transfer');
    try {
      if (reads) pending.ok({ balances: await readAll(host) });
      else {
        await transfer(host);
        pending.ok({});
      }
      this.context.tally.acknowledged++;
    } catch (error) {
      if (endOfFailure(error) === 'fail') {
        pending.fail();
        this.context.tally.failed++;
      } else {
        pending.info();
        this.processes.retire(client);
        this.context.tally.unknown++;
      }
    }
  }

  async finish(host: ClientHost): Promise<void> {
    const pending = this.history.invoke('final', 'read');
    pending.ok({ balances: await readAll(host) });
  }

  check() {
    const verdict = checkBank(this.history.operations(), ACCOUNTS.length * OPENING_BALANCE);
    return [{ name: 'bank-total-constant', verdict }];
  }
}

async function readAll({ client }: ClientHost): Promise<Map<string, number>> {
  const values = await client.transaction((transaction) => Promise.all(ACCOUNTS.map((key) => transaction.get(key))));
  return new Map(ACCOUNTS.map((account, index) => [account, Number(values[index])]));
}

async function transfer(host: ClientHost): Promise<void> {
  const { client, random } = host;
  const from = random.below(ACCOUNTS.length);
  const to = (from + 1 + random.below(ACCOUNTS.length - 1)) % ACCOUNTS.length;
  const amount = 1 + random.below(10);
  const [debtor, creditor] = [ACCOUNTS[from] ?? '', ACCOUNTS[to] ?? ''];
  const work = async (transaction: Transaction): Promise<void> => {
    const [have, had] = await Promise.all([debtor, creditor].map((key) => transaction.get(key)));
    const left = Number(have) - amount;
    if (left < 0) return;
    transaction.put(debtor, String(left));
    transaction.put(creditor, String(Number(had) + amount));
  };
  await impatiently(host, (options) => client.transaction(work, options));
}
