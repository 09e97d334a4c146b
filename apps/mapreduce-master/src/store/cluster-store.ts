import { collectionOf } from '@synod/messages';
import { checkUnfenced } from '@synod/metadata';
import type { StoreClient } from '@synod/store-client';
import { bytesOf } from '../job';
import { hasNewOutput } from '../outputs';
import { InputSurvey, missingCollection } from './input-survey';
import type { InputRows, JobStore } from './job-store';
import { removeOldRows } from './old-rows';
import { checkCollection, closeOutput, openOutput } from './output-gate';
import { refuseRepeatedKeys } from './repeated-keys';
import { refuseTakenOutput } from './taken-output';

/**
 * Returns a `JobStore` that uses a cluster's sharded store.
 * @param connect returns a new client that authenticates with a job's token
 */
export function clusterStore(client: StoreClient, connect: (token: string) => StoreClient): JobStore {
  async function asJob<T>(token: string | undefined, use: (client: StoreClient) => Promise<T>): Promise<T> {
    const own = token === undefined ? undefined : connect(token);
    try {
      return await use(own ?? client);
    } finally {
      own?.close();
    }
  }
  const { routing } = client;
  async function survey<T>(rows: InputRows, use: (survey: InputSurvey) => Promise<T>): Promise<T> {
    const collection = collectionOf(rows.prefix);
    // Before the first collection of a cluster, no shard exists that could say that this one is missing.
    if (collection !== undefined && !(await client.spans.exists())) throw missingCollection(collection);
    return asJob(rows.token, ({ router }) => use(new InputSurvey(router, routing, rows)));
  }
  return {
    checkNamespace: (name) => checkUnfenced(client.coordination, name),
    checkInput: (rows) => survey(rows, (input) => input.check()),
    async checkOutput({ token, settings: { outputCollection } }) {
      if (outputCollection !== undefined) await asJob(token, (job) => checkCollection(job, outputCollection));
    },
    checkEmpty: (prefix, token) =>
      asJob(token, async (job) => refuseTakenOutput(job, prefix, await client.timestamps.next())),
    openSnapshot: () => client.timestamps.next(),
    supports: async (feature) => routing.store.supports(feature) || routing.store.readSupports(feature),
    hold: (ts) => client.holds.hold(ts),
    split: (rows, splitBytesFor) => survey(rows, (input) => input.splits(splitBytesFor)),
    sample: (rows) => survey(rows, (input) => input.sample()),
    async openOutput(id, accepted, confirm) {
      const { token, output, parent } = accepted;
      const { outputCollection } = accepted.settings;
      const isNew = output.kind === 'store' && hasNewOutput(accepted);
      // A pipeline has checked all its outputs at its start, and several of its stages may write one of them.
      const emptyPrefix = isNew && parent === undefined ? bytesOf(output.prefix) : undefined;
      await asJob(token, async (job) => {
        if (outputCollection !== undefined) await checkCollection(job, outputCollection);
        await openOutput(job, id, confirm, { mode: isNew ? 'new' : 'merged', emptyPrefix });
      });
    },
    // Even a new output has lists, if a master of 0.5.0 has opened it.
    checkResults: (id, { token }) => asJob(token, (job) => refuseRepeatedKeys(job, id)),
    removeOldRows: (id, accepted) => asJob(accepted.token, (job) => removeOldRows(job, id, accepted)),
    closeOutput: (id, { token }) => asJob(token, (job) => closeOutput(job, id)),
  };
}
