import type { DisputedRow, Ruling } from '@synod/messages';
import { disputedShards, readStoreState } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import { disputedRows, readDispute, settleDispute } from '@synod/sdk';
import { type ClientHost, pause } from '../workload/workload';

/** Maximum time between two looks at the status. Disputes must last long enough to meet faults. */
const LOOK_US_MAX = 6_000_000;

/**
 * Operator who does what `synod status`, `synod disputes` and `synod disputes settle` do, for the rest of the run. The operator knows
 * only the values that the application has written.
 * @param written returns the value that the application has written to a key; undefined if the operator does not know
 */
export async function settleDisputes(host: ClientHost, written: (key: string) => string | undefined): Promise<never> {
  const { router } = host.client.store;
  for (;;) {
    await pause(host, LOOK_US_MAX);
    try {
      for (const shard of disputedShards(await readStoreState(host.coordination))) {
        for (let page = await readDispute(router, shard); page.phase === 'open';) {
          const rows: DisputedRow[] = [];
          for await (const row of disputedRows(router, shard, page)) rows.push(row);
          const ruling = rulingFor(rows, written);
          if (ruling === undefined) break;
          page = await settleDispute({ router, timers: host.timers }, shard, ruling);
        }
      }
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
    }
  }
}

/** Settles the keys with a known value one by one. For the other rows, prefers a node that lacks a row which nobody has written. */
function rulingFor(rows: readonly DisputedRow[], written: (key: string) => string | undefined): Ruling | undefined {
  for (const { kind, key, variants } of rows) {
    const right = variants.find(
      ({ state, value }) => state === 'present' && value.toString() === written(key.toString()),
    );
    const nodeId = right?.holders[0]?.nodeId;
    if (kind === 'value' && nodeId !== undefined) return { nodeId, key };
  }
  const clean = rows.find(({ kind }) => kind === 'unknown')?.variants.find(({ state }) => state === 'absent');
  const nodeId = (clean ?? rows[0]?.variants[0])?.holders[0]?.nodeId;
  return nodeId === undefined ? undefined : { nodeId, key: undefined };
}
