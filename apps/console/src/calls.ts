import { Namespace } from '@synod/messages';
import { channelTls, GrpcChannels, TlsMaterial } from '@synod/rpc';
import { silentLog, SynodError, systemClock } from '@synod/runtime';
import { listNamespaces } from '@synod/sdk';
import * as z from 'zod';
import {
  type CallName,
  JOB_FILTERS,
  MESSAGE_STATES,
  NODE_ACTIONS,
  type RequestOf,
  type ResultOf,
  SHARD_ORDERS,
  SOUGHT_KINDS,
  TOP_GROUPINGS,
  TOP_SORTS,
  TOP_WINDOWS,
  TOTALS_INPUTS,
} from './api';
import type { Doctor } from './cluster/examinations';
import { HOUR_MS, SLOT_MS } from './cluster/history';
import { Observer } from './cluster/observer';
import type { Target } from './connection';
import { isKind } from './failure';
import type { LocalCluster } from './local-cluster';
import type { OwnerKey } from './owner-key';
import { RecentAnswers } from './recent-answers';
import { Sessions } from './sessions';
import { countRecords, explainRecords, listRecords, readRecord, saveRecord } from './views/collections';
import { keyHistory, listKeys, listLeases, listWatches } from './views/coordination';
import { groupDeadLetters, handleDeadLetters } from './views/dead-letters';
import { readJobLogs } from './views/job-logs';
import { cancelJob, listJobs, readJob } from './views/jobs';
import { listLocks } from './views/locks';
import { listPrefixes } from './views/prefixes';
import {
  actOnSchedule,
  cancelMessage,
  configureQueue,
  enqueue,
  listMessages,
  listQueues,
  listSchedules,
  pauseQueue,
  readMessage,
  readQueueSettings,
} from './views/queues';
import { listShards, locateSought } from './views/shards';
import { addRow, deleteRow, keysOf, listRows, readActivity, readRow, saveRow } from './views/store';
import { readStory } from './views/story';
import { readTop } from './views/top';
import { totalRecords } from './views/totals';
import { shownQuotas, shownUsage } from './views/usage';

const SWEEP_MS = 10_000;
const LOG_LINES = 200;

const text = z.string();
const optionalText = text.default('');
const amount = z.number().optional();
const limits = z.object({ concurrency: amount, rate: z.object({ max: z.number(), perMs: z.number() }).optional() });
const requestId = z.uuid();
const nothing = z.object({});
const skip = z.number().int().min(0).default(0);
const listing = z.object({ prefix: text, from: text });
const versioned = z.object({ key: text, version: text.regex(/^\d{1,19}$/) });
const recordQuery = z.union([
  z.object({ collection: text, index: text, condition: text, include: optionalText, sort: text, scan: z.boolean() }),
  z.object({ collection: text, index: text, where: z.array(z.tuple([text, text])) }),
]);
const rangeMs = z.number().min(SLOT_MS).max(HOUR_MS);

const REQUESTS: { readonly [Name in CallName]: z.ZodType<RequestOf<Name>> } = {
  hello: nothing,
  signIn: z.object({ user: text.min(1).max(256), password: text.max(1_024) }),
  signOut: nothing,
  cluster: nothing,
  namespaces: nothing,
  rates: z.object({ rangeMs }),
  findings: nothing,
  top: z.object({ by: z.enum(TOP_GROUPINGS), sort: z.enum(TOP_SORTS), last: z.enum(TOP_WINDOWS) }),
  usage: nothing,
  measureUsage: nothing,
  quotas: nothing,
  nodeHistory: z.object({ node: text, rangeMs }),
  nodeLog: z.object({ node: text }),
  nodeAction: z.object({ node: text, action: z.enum(NODE_ACTIONS) }),
  keys: listing,
  keyHistory: z.object({ key: text }),
  leases: z.object({ skip }),
  locks: listing,
  watches: z.object({ skip }),
  rows: listing,
  prefixes: listing,
  addRow: z.object({ key: text, text }),
  row: z.object({ key: text }),
  saveRow: versioned.extend({ text, escaped: z.boolean() }),
  deleteRow: versioned,
  collections: nothing,
  collection: z.object({ collection: text }),
  records: recordQuery.and(z.object({ reverse: z.boolean(), from: text, before: optionalText, skip: optionalText })),
  recordPlan: recordQuery,
  recordCount: recordQuery,
  recordTotals: recordQuery.and(z.object({ totals: z.record(z.enum(TOTALS_INPUTS), text) })),
  record: z.object({ collection: text, key: text }),
  saveRecord: versioned.extend({ collection: text, text, raw: z.boolean().optional() }),
  shards: z.object({ order: z.enum(SHARD_ORDERS), skip }),
  locate: z.object({ kind: z.enum(SOUGHT_KINDS), name: text, scope: text }),
  activity: nothing,
  queues: nothing,
  schedules: nothing,
  messages: z.object({ queue: text, state: z.enum(MESSAGE_STATES), skip, error: text.optional() }),
  deadGroups: z.object({ queue: text, skip }),
  deadLetters: z.object({
    queue: text,
    action: z.enum(['retry', 'purge']),
    id: text.min(1).optional(),
    error: text.min(1).optional(),
    untilMs: amount,
    failedAtMs: amount,
  }),
  message: z.object({ queue: text, id: text }),
  enqueue: z.object({
    queue: text,
    json: text,
    requestId,
    id: text.optional(),
    group: text.optional(),
    limitKey: text.optional(),
    priority: amount,
    delayMs: amount,
    resultTtlMs: amount,
  }),
  cancelMessage: z.object({ queue: text, id: text }),
  queueSettings: z.object({ queue: text }),
  configureQueue: limits.extend({ queue: text, perKey: limits.optional(), deadLetterTtlMs: amount }),
  pauseQueue: z.object({ queue: text, paused: z.boolean() }),
  scheduleAction: z.object({ name: text, action: z.enum(['trigger', 'unschedule']), requestId }),
  jobs: z.object({ filter: z.enum(JOB_FILTERS), skip }),
  job: z.object({ id: text }),
  jobLogs: z.object({ id: text, skip }),
  cancelJob: z.object({ id: text }),
  story: z.object({ id: text.min(1), inFull: z.boolean() }),
};

/** Sender of a call. */
interface Visitor {
  readonly token: string;
  /** IP address. */
  readonly host: string;
  /** Namespace that the page shows; undefined for the default one. */
  readonly namespace: string | undefined;
  /** True if the page has the key of the printed link, and so belongs to the account that runs the console. */
  readonly isOwner: boolean;
}

type Handlers = {
  readonly [Name in CallName]: (request: RequestOf<Name>, visitor: Visitor) => ResultOf<Name> | Promise<ResultOf<Name>>;
};

/** Answers the calls of the page. The cluster checks the rights for each call, because each session calls as its own user. */
export class Calls {
  private readonly material: TlsMaterial | undefined;
  private readonly channels: GrpcChannels;
  private readonly sessions: Sessions<Observer>;
  private readonly sweeping: NodeJS.Timeout;
  private readonly recentAnswers = new RecentAnswers();
  private readonly handlers = this.createHandlers();

  constructor(
    private readonly target: Target,
    private readonly local: LocalCluster | undefined,
    private readonly doctor: Doctor | undefined,
    private readonly ownerKey: OwnerKey,
  ) {
    this.material = target.tls && new TlsMaterial(target.tls, silentLog);
    this.channels = new GrpcChannels({}, channelTls(this.material));
    const planned = () => local?.nodes() ?? [];
    this.sessions = new Sessions(
      systemClock,
      (credentials) => new Observer(target, this.channels, credentials, planned),
    );
    this.sweeping = setInterval(() => this.sessions.sweep(), SWEEP_MS).unref();
  }

  /** @throws {SynodError} `unauthenticated` for an unknown token; `invalid-argument` for a malformed call; any error of the cluster */
  async answer(name: string, body: unknown, token: string, host: string): Promise<unknown> {
    if (!Object.hasOwn(REQUESTS, name)) throw new SynodError('invalid-argument', 'the console has no such call');
    if (name !== 'hello' && !this.sessions.knows(token))
      throw new SynodError('unauthenticated', 'the session has ended');
    const parsed = REQUESTS[name as CallName].safeParse(body);
    if (!parsed.success) throw new SynodError('invalid-argument', z.prettifyError(parsed.error));
    const handle = this.handlers[name as CallName] as (request: unknown, visitor: Visitor) => unknown;
    const { namespace, ownerKey } = body as { readonly namespace?: string; readonly ownerKey?: unknown };
    Namespace.of(namespace);
    try {
      return await handle(parsed.data, { token, host, namespace, isOwner: this.ownerKey.matches(ownerKey) });
    } catch (error) {
      // The user was removed, or has a new password.
      if (name === 'cluster' && isKind(error, 'unauthenticated')) this.sessions.end(token);
      throw error;
    }
  }

  close(): void {
    clearInterval(this.sweeping);
    this.sessions.close();
    this.channels.close();
    this.material?.close();
  }

  private observer(token: string): Observer {
    if (token === this.sessions.ownToken && this.target.tls?.cluster !== undefined)
      throw new SynodError('unauthenticated', 'this cluster has users');
    return this.sessions.use(token);
  }

  private createHandlers(): Handlers {
    const client = ({ token, namespace }: Visitor) => this.observer(token).connection.client(namespace);
    const etcd = async (visitor: Visitor) => (await client(visitor)).etcd;
    const queues = async (visitor: Visitor) => (await client(visitor)).queues;
    const jobs = async (visitor: Visitor) => {
      const { masters } = await client(visitor);
      return visitor.isOwner ? masters : masters.asStranger();
    };
    return {
      hello: () => ({ token: this.sessions.ownToken }),
      signIn: async (credentials, { host }) => ({ token: await this.sessions.signIn(credentials, host) }),
      signOut: (_, { token }) => {
        if (token !== this.sessions.ownToken) this.sessions.end(token);
        return {};
      },
      cluster: async (_, { token }) => {
        const observer = this.observer(token);
        const view = await observer.look();
        const local = observer.isOperator ? this.local : undefined;
        return { ...view, nodes: view.nodes.map((node) => ({ ...node, actions: local?.actionsFor(node.id) ?? [] })) };
      },
      namespaces: async (_, visitor) => listNamespaces(await client({ ...visitor, namespace: undefined })),
      rates: async (request, { token }) =>
        (await this.observer(token).measurements()).rates(request.rangeMs, Date.now()),
      findings: async (_, { token }) => ({
        examination: this.doctor && (await this.observer(token).examination(this.doctor)),
      }),
      top: (request, { token }) => readTop(this.observer(token), request),
      usage: (_, { token }) => {
        const { latest, isMeasuring } = this.observer(token).usage.read();
        return { usage: latest && shownUsage(latest), isMeasuring };
      },
      measureUsage: (_, { token }) => {
        this.observer(token).usage.start();
        return {};
      },
      quotas: async (_, { token }) => shownQuotas(await this.observer(token).quotas()),
      nodeHistory: async (request, { token }) =>
        (await this.observer(token).measurements()).ofNode(request.node, request.rangeMs, Date.now()),
      nodeLog: async ({ node }, { token }) => {
        const observer = this.observer(token);
        return observer.connection.nodes.log(await observer.node(node), LOG_LINES);
      },
      nodeAction: ({ node, action }, { token }) => this.act(this.observer(token), node, action),
      keys: async (request, visitor) => listKeys(await client(visitor), request),
      keyHistory: async ({ key }, visitor) => keyHistory(await client(visitor), key),
      leases: async (request, visitor) => listLeases(await etcd(visitor), request),
      locks: async (request, visitor) => listLocks(await client(visitor), request),
      watches: (request, { token }) => listWatches(this.observer(token), request),
      shards: async (request, visitor) => listShards(await client(visitor), request),
      locate: async (request, visitor) =>
        locateSought(await client(visitor), this.observer(visitor.token).connection.nodes, request),
      rows: async (request, visitor) => listRows(await client(visitor), request),
      prefixes: async (request, visitor) => listPrefixes(keysOf(await client(visitor)), request),
      addRow: async (request, visitor) => addRow(await client(visitor), request),
      row: async ({ key }, visitor) => readRow(await client(visitor), key),
      saveRow: async (request, visitor) => saveRow(await client(visitor), request),
      deleteRow: async (request, visitor) => deleteRow(await client(visitor), request),
      collections: async (_, visitor) => (await (await client(visitor)).collections()).map(({ name }) => name),
      collection: async ({ collection }, visitor) => (await (await client(visitor)).collection(collection)).describe(),
      records: async (request, visitor) => listRecords(await client(visitor), request),
      recordPlan: async (request, visitor) => explainRecords(await client(visitor), request),
      recordCount: async (request, visitor) => countRecords(await client(visitor), request),
      recordTotals: async (request, visitor) => totalRecords(await client(visitor), request),
      record: async (request, visitor) => readRecord(await client(visitor), request),
      saveRecord: async (request, visitor) => saveRecord(await client(visitor), request),
      activity: (_, { token, namespace }) => readActivity(this.observer(token), Namespace.of(namespace)),
      queues: async (_, visitor) => listQueues(await queues(visitor)),
      schedules: async (_, visitor) => listSchedules(await queues(visitor)),
      messages: async (request, visitor) => listMessages(await client(visitor), request),
      deadGroups: async (request, visitor) => groupDeadLetters(await client(visitor), request),
      deadLetters: async (request, visitor) => handleDeadLetters(await client(visitor), request),
      message: async (request, visitor) => readMessage(await client(visitor), request),
      enqueue: async (request, visitor) => enqueue(await client(visitor), request),
      cancelMessage: async (request, visitor) => cancelMessage(await queues(visitor), request),
      queueSettings: async (request, visitor) => readQueueSettings(await queues(visitor), request),
      configureQueue: async (request, visitor) => configureQueue(await queues(visitor), request),
      pauseQueue: async (request, visitor) => pauseQueue(await queues(visitor), request),
      scheduleAction: (request, visitor) =>
        this.recentAnswers.once([visitor.token, visitor.namespace, request], async () =>
          actOnSchedule(await queues(visitor), request),
        ),
      jobs: async (request, visitor) => listJobs(await jobs(visitor), request),
      job: async ({ id }, visitor) => readJob(await jobs(visitor), id),
      jobLogs: async (request, visitor) => readJobLogs(await jobs(visitor), request),
      cancelJob: async ({ id }, visitor) => cancelJob(await jobs(visitor), id),
      story: async (request, visitor) => readStory(await client(visitor), request),
    };
  }

  /**
   * Kills, starts, pauses or resumes a node. The console performs these actions itself, so it must also authorize them. It uses the result
   * of the cluster's latest permission check for the visitor.
   */
  private async act(observer: Observer, name: string, action: RequestOf<'nodeAction'>['action']): Promise<object> {
    if (this.local === undefined) throw new SynodError('failed-precondition', 'this is not a development cluster');
    await observer.look();
    if (!observer.isOperator)
      throw new SynodError('permission-denied', `to ${action} a node, a user needs the right operate`);
    await this.local.act((await observer.node(name)).nodeId, action);
    return {};
  }
}
