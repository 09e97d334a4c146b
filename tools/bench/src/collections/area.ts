import { lt, recordType, type Synod } from '@synod/sdk';
import type { MongoClient } from 'mongodb';
import { closedLoop, whole } from '../measure';
import { startMongo } from '../mongodb';
import { Comparison } from '../store/comparison';
import { fill, uniform } from '../store/keys';
import { startSynod } from '../store/synod-cluster';
import { liveQueryTables } from './live-queries';

interface Issue {
  readonly _id: number;
  readonly project: number;
  readonly status: string;
  readonly updatedAt: Date;
  readonly assignee: string;
  readonly title: string;
  readonly text: string;
}

/** Collection with three indexes, one of them unique. */
interface Issues {
  insertMany(issues: Issue[]): Promise<unknown>;
  insert(issue: Issue): Promise<unknown>;
  get(id: number): Promise<Issue | null | undefined>;
  touch(id: number): Promise<unknown>;
  page(project: number): Promise<Issue[]>;
}

const INFLIGHT = 16;
const PAGE = 20;
const FILL_BATCH = 500;
const ISSUES_PER_PROJECT = 1_000;
const WARM_UP_SECONDS = 2;
const DELETED_ROW = 'page behind deleted records';
const EMPTIED_PROJECT = -1;
/** Baseline of the emptied project. Its records are as new, and lie as close together. */
const WHOLE_PROJECT = -2;

/** Benchmarks a collection against a replica set of MongoDB. Both have three replicas, and acknowledge a write once two have synced it. */
export async function collectionsArea(say: (text: string) => void, only: RegExp, count = 1_000_000): Promise<string> {
  const comparison = new Comparison(say, only, { rounds: 3, seconds: 2 });
  const mongo = await startMongo();
  if (mongo === undefined) say('without MongoDB: needs mongod');
  const cluster = await startSynod(say);
  try {
    const ours = { name: 'synod', system: cluster, issues: await synodIssues(cluster.synod) };
    const sides = mongo ? [{ name: 'MongoDB', system: mongo, issues: await mongoIssues(mongo.client) }, ours] : [ours];
    const projects = count / ISSUES_PER_PROJECT;
    for (const { name, issues } of sides) {
      const startMs = performance.now();
      await load(issues, count, (id) => issueOf(id, id % projects));
      say(`${name} has loaded ${whole(count)} records in ${whole((performance.now() - startMs) / 1_000)} s`);
    }
    const [anyId, anyProject] = [uniform(count), uniform(projects)];
    let nextId = count;
    const rows: Record<string, (issues: Issues) => Promise<unknown>> = {
      'get by key': async (issues) => (await issues.get(anyId())) ?? Promise.reject(new Error('a record is missing')),
      'page of 20 by an index': (issues) => fullPage(issues, anyProject()),
      insert: (issues) => issues.insert(issueOf(nextId++, anyProject())),
      'update of an indexed field': (issues) => issues.touch(anyId()),
    };
    for (const [row, run] of Object.entries(rows).filter(([name]) => only.test(name))) {
      const loads = sides.map((side) => ({ ...side, operation: () => run(side.issues) }));
      for (const { operation } of loads) await closedLoop(INFLIGHT, WARM_UP_SECONDS, operation);
      await comparison.run(row, INFLIGHT, loads);
    }
    if (only.test(DELETED_ROW)) {
      const deleted = count / 10;
      await load(ours.issues, FILL_BATCH, () => issueOf(nextId++, WHOLE_PROJECT));
      await load(ours.issues, deleted + FILL_BATCH, (at) => issueOf(nextId + at, EMPTIED_PROJECT));
      await ours.issues.deleteBefore(EMPTIED_PROJECT, issueOf(nextId + deleted, EMPTIED_PROJECT).updatedAt);
      await comparison.run(DELETED_ROW, INFLIGHT, [
        { ...ours, name: 'none', operation: () => fullPage(ours.issues, WHOLE_PROJECT) },
        { ...ours, name: whole(deleted), operation: () => fullPage(ours.issues, EMPTIED_PROJECT) },
      ]);
    }
    return [comparison.toString(), ...(await liveQueryTables(cluster.synod, only))].join('\n\n');
  } finally {
    await Promise.all([cluster.remove(), mongo?.remove()]);
  }
}

function issueOf(id: number, project: number): Issue {
  const updatedAt = new Date(1_700_000_000_000 + id * 1_000);
  return {
    _id: id,
    project,
    status: 'open',
    updatedAt,
    assignee: `user ${id % 997}`,
    title: `issue ${id}`,
    text: 'x'.repeat(100),
  };
}

function load(issues: Issues, count: number, issueAt: (at: number) => Issue): Promise<void> {
  const batchOf = (batch: number): Issue[] =>
    Array.from({ length: FILL_BATCH }, (_, at) => issueAt(batch * FILL_BATCH + at));
  return fill(count / FILL_BATCH, (batch) => issues.insertMany(batchOf(batch)), 3);
}

async function fullPage(issues: Issues, project: number): Promise<void> {
  if ((await issues.page(project)).length !== PAGE) throw new Error('a page is not full');
}

async function synodIssues(
  synod: Synod,
): Promise<Issues & { deleteBefore(project: number, time: Date): Promise<unknown> }> {
  const issues = await synod.collection('issues', {
    schema: recordType<Issue>(),
    key: ['_id'],
    indexes: {
      byStatus: ['project', 'status', 'updatedAt'],
      byAssignee: ['assignee'],
      byTitle: { fields: ['project', 'title'], unique: true },
    },
  });
  return {
    insertMany: (batch) => Promise.all(batch.map((issue) => issues.insert(issue))),
    insert: (issue) => issues.insert(issue),
    get: (_id) => issues.get({ _id }),
    touch: (_id) => issues.update({ _id }, { updatedAt: new Date() }),
    page: async (project) =>
      (await issues.find({ project, status: 'open' }, { index: 'byStatus' }).page({ limit: PAGE })).records,
    deleteBefore: (project, before) =>
      issues.find({ project, status: 'open', updatedAt: lt(before) }, { index: 'byStatus' }).deleteMany(),
  };
}

async function mongoIssues(client: MongoClient): Promise<Issues> {
  const issues = client.db('bench').collection<Issue>('issues');
  await issues.createIndexes([
    { key: { project: 1, status: 1, updatedAt: 1 } },
    { key: { assignee: 1 } },
    { key: { project: 1, title: 1 }, unique: true },
  ]);
  return {
    insertMany: (batch) => issues.insertMany(batch),
    insert: (issue) => issues.insertOne(issue),
    get: (_id) => issues.findOne({ _id }),
    touch: (_id) => issues.updateOne({ _id }, { $set: { updatedAt: new Date() } }),
    page: (project) => issues.find({ project, status: 'open' }).sort({ updatedAt: 1 }).limit(PAGE).toArray(),
  };
}
