import { eventually } from '@synod/harness';
import { serviceDefinition } from '@synod/messages';
import { readStoreState } from '@synod/metadata';
import { indexPlace, Layout } from '@synod/records';
import { type Client, openClient, recordType, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { startMongo } from '../mongodb';
import { Comparison } from '../store/comparison';
import { fill, uniform } from '../store/keys';
import { startSynod } from '../store/synod-cluster';
import { DISTANCE_MS, runDistant } from './distance';

interface Task {
  readonly _id: number;
  readonly project: number;
  readonly createdAt: Date;
  readonly priority: number;
  readonly hours: number;
  readonly text: string;
}

/** Queries of one project. Each returns a number that the benchmark checks. */
type Tasks = Record<keyof typeof ROWS, (project: number) => Promise<unknown>>;

/** The projects take turns in the order of the key, so the records of one lie far apart. */
const PROJECTS = 10;
const PROJECT_TASKS = 10_000;
const FILL_BATCH = 500;
const PAGE = 20;
const HOURS = 3;
const SPLIT_BYTES = 16 << 20;
const ROWS = {
  count: { title: 'count of 10,000', expected: PROJECT_TASKS },
  page: { title: 'page of 20 that keeps one in ten', expected: PAGE },
  sum: { title: 'sum over 10,000', expected: HOURS * PROJECT_TASKS },
};
const LAYOUTS = ['whole', 'split'];

export const anyProject = uniform(PROJECTS);

/** Benchmarks filters, counts and sums against MongoDB: on one shard, and after the collection has split. */
export async function queryRows(say: (text: string) => void, only: RegExp): Promise<string> {
  if (distantRows(only).length > 0) await runDistant(say, 'count', [only.source]);
  const rows = LAYOUTS.flatMap((layout) =>
    (['count', 'page', 'sum'] as const).flatMap((call) =>
      [1, 16].map((inflight) => ({
        layout,
        call,
        inflight,
        name: `query, ${layout}, ${ROWS[call].title}, ${inflight} in flight`,
      })),
    ),
  ).filter(({ name }) => only.test(name));
  if (rows.length === 0) return '';
  const comparison = new Comparison(say, only, { rounds: 3, seconds: 2 });
  const [mongo, cluster] = [await startMongo(), await startSynod(say)];
  const client = await openClient({ endpoints: cluster.endpoints });
  try {
    const ours = { name: 'synod', system: cluster, tasks: await synodTasks(client) };
    const sides = mongo ? [{ name: 'MongoDB', system: mongo, tasks: await mongoTasks(mongo.client) }, ours] : [ours];
    for (const { name, layout, call, inflight } of rows) {
      if (layout === 'split') say(await splitTasks(client));
      await comparison.run(
        name,
        inflight,
        sides.map((side) => ({ ...side, operation: () => checked(side.tasks, call, anyProject()) })),
      );
    }
    return comparison.toString();
  } finally {
    await client.close();
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

export function distantRows(only: RegExp): { layout: string; name: string }[] {
  const title = `${ROWS.count.title} at ${DISTANCE_MS} ms, in round trips`;
  return LAYOUTS.map((layout) => ({ layout, name: `query, ${layout}, ${title}` })).filter(({ name }) =>
    only.test(name),
  );
}

export async function checked(tasks: Tasks, call: keyof Tasks, project: number): Promise<void> {
  if ((await tasks[call](project)) !== ROWS[call].expected) throw new Error(`a ${call} is wrong`);
}

export async function synodTasks(synod: Synod): Promise<Tasks> {
  const tasks = await synod.collection('tasks', {
    schema: recordType<Task>(),
    key: ['_id'],
    indexes: { byProject: ['project', 'createdAt'] },
  });
  await load((batch) => Promise.all(batch.map((task) => tasks.insert(task))));
  return {
    count: (project) => tasks.find({ project }).count(),
    page: async (project) =>
      (await tasks.find({ project, priority: 0 }, { sort: { createdAt: 'desc' } }).page({ limit: PAGE })).records
        .length,
    sum: async (project) => (await tasks.find({ project }).aggregate({ sum: ['hours'] }))[0]?.sum.hours,
  };
}

export async function mongoTasks(client: MongoClient): Promise<Tasks> {
  const tasks = client.db('bench').collection<Task>('tasks');
  await tasks.createIndex({ project: 1, createdAt: 1 });
  await load((batch) => tasks.insertMany(batch));
  const total = { $group: { _id: null, hours: { $sum: '$hours' } } };
  return {
    count: (project) => tasks.countDocuments({ project }),
    page: async (project) =>
      (await tasks.find({ project, priority: 0 }).sort({ createdAt: -1 }).limit(PAGE).toArray()).length,
    sum: async (project) =>
      (await tasks.aggregate<Pick<Task, 'hours'>>([{ $match: { project } }, total]).next())?.hours,
  };
}

/** Lets the collection split by its size, until the newest records have another leader than the index. Returns a line about its shards. */
export async function splitTasks({ etcd, store: { routing } }: Client): Promise<string> {
  const layout = new Layout('tasks');
  const ends = [indexPlace(1), layout.recordPlace(['_id'], { _id: PROJECTS * PROJECT_TASKS })];
  await etcd.write(serviceDefinition('synod.consensus.v1.StoreAdmin').ChangeSettings, { splitBytes: SPLIT_BYTES });
  const isSplit = async (): Promise<boolean> => {
    const { shards, descriptors } = await readStoreState(etcd);
    const leaders = new Set(ends.map((place) => shards[routing.shardOf(layout.keyAt(place))]?.report.leader));
    return leaders.size > 1 && descriptors.every(({ pending }) => pending !== true);
  };
  await eventually('the collection to split', isSplit);
  const shards = routing.map.heirsOf(routing.map.hashedCount);
  return `the collection has ${shards.length} shards, with ${new Set(shards.map((shard) => routing.firstNodeOf(shard))).size} leaders`;
}

function load(insertMany: (batch: Task[]) => Promise<unknown>): Promise<void> {
  const taskOf = (_id: number): Task => ({
    _id,
    project: _id % PROJECTS,
    createdAt: new Date(1_700_000_000_000 + _id * 1_000),
    priority: Math.floor(_id / PROJECTS) % 10,
    hours: HOURS,
    text: 'x'.repeat(100),
  });
  const batchAt = (batch: number): Task[] =>
    Array.from({ length: FILL_BATCH }, (_, at) => taskOf(batch * FILL_BATCH + at));
  return fill((PROJECTS * PROJECT_TASKS) / FILL_BATCH, (batch) => insertMany(batchAt(batch)), 3);
}
