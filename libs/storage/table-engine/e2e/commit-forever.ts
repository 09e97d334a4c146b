// Child process of kill.e2e.spec.ts. Commits numbered transactions to the store of a folder until it is killed. Flushes the store now and
// then, and prints the highest durable number.
import { writeSync } from 'node:fs';
import { openDisk, type PointTransaction, systemTimers } from '@synod/runtime';
import { TableStore } from '@synod/table-engine';

const KEYS_PER_TRANSACTION = 120;

/** Writes and removes values of different sizes, so that merges have garbage to free. */
function churn(tx: PointTransaction, number: number): void {
  for (let key = 0; key < 20; key += 1) {
    const name = Buffer.from(`z/${(number * 31 + key * 7_919) % 3_000}`);
    if ((number + key) % 3 === 0) tx.remove(name);
    else tx.put(name, Buffer.alloc(key % 10 === 0 ? (number * 997) % 40_000 : (number * 13) % 500, key));
  }
}

/** Prints the error and exits the process, as a real service does on its first error. */
function fail(error: Error): never {
  writeSync(2, `${error.message}\n`);
  process.exit(1);
}

async function commitForever(folder: string): Promise<void> {
  const tables = { disk: openDisk(folder), timers: systemTimers, folder: 'tables', location: folder };
  const store = await TableStore.open(tables);
  let number = Number(store.get(Buffer.from('number')) ?? -1);
  for (;;) {
    for (let i = 0; i < 30; i += 1) {
      number += 1;
      store.transaction((tx) => {
        tx.put(Buffer.from('number'), Buffer.from(`${number}`));
        churn(tx, number);
        for (let key = 0; key < KEYS_PER_TRANSACTION; key += 1) {
          tx.put(Buffer.from(`${(number * 7919 + key * 104_729) % 65_536}/${number}`), Buffer.alloc(100, number));
        }
      });
    }
    const committed = number;
    const flushed = store.flush().then(() => writeSync(1, `${committed}\n`), fail);
    // In half of the cases, do not wait for the flush, so that the next transactions run during the flush.
    await (number % 60 < 30 ? flushed : new Promise((resolve) => setImmediate(resolve)));
  }
}

commitForever(process.argv[2] ?? '').catch(fail);
