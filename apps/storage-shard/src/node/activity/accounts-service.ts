import { type Guard, guardedService, type User } from '@synod/access';
import {
  ACCOUNTS_SERVICE,
  foldedLines,
  type Labels,
  lineToWire,
  merged,
  reportToWire,
  USAGE_SHARDS_MAX,
  type UsageLine,
} from '@synod/accounts';
import { collectionPrefix, Namespace, rangesOfNamespace, type storageV1 } from '@synod/messages';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { SynodError } from '@synod/runtime';
import { indexesForQueries, usageOf } from '../../maintenance/usage/shard-usage';
import type { StorageNode } from '../storage-node';

/** Numbers of lines and of indexes in one answer. */
const LINES_MAX = 10_000;
const INDEXES_MAX = 10_000;
/** Number of requests for sizes that one user may have at a node. They run one after another, because each takes much processor time. */
const USAGE_CALLS_MAX = 8;

type Node = Pick<StorageNode, 'accounts' | 'quotas' | 'replicas' | 'withdrawal' | 'options'>;

/** Returns the handler of the service `Accounts`. Only an operator sees the work and the data of other users. */
export function accountsService(node: Node, guard: Guard): ServiceHandlers<typeof ACCOUNTS_SERVICE> {
  const { accounts, quotas, options } = node;
  const inTurn = oneAtATime();
  return guardedService(guard, ACCOUNTS_SERVICE, {
    GetAccounts: ({ hour }, _context, { user }) => {
      const report = accounts.report(hour ? 'hour' : 'minute', user?.rights.operate === false ? user.name : undefined);
      const shown = (labels: Labels): Labels => (labels.user === user?.name ? labels : withReadableName(user, labels));
      return reportToWire({
        ...report,
        accounts: merged(report.accounts, shown),
        slowQueries: report.slowQueries.map((query) => ({ ...query, labels: shown(query.labels) })),
      });
    },
    GetUsage: ({ shards, namespace }, context, { user }) => {
      if (shards.length > USAGE_SHARDS_MAX)
        throw new SynodError(
          'invalid-argument',
          `shards has ${shards.length} entries; at most ${USAGE_SHARDS_MAX} are allowed`,
        );
      const prefixes = prefixesFor(user, namespace);
      return inTurn(user?.name, () => measure(node, { shards: new Set(shards), prefixes }, context, user));
    },
    GetUsedIndexes: (_request, _context, { user }) => {
      const { isIncomplete, sinceUs } = accounts.usedIndexes;
      const indexes = accounts.usedIndexes
        .list()
        .filter(({ collection }) => maySee(user, collectionPrefix(collection)))
        .map(({ collection, ...index }) => ({ ...namesOf(collection), ...index }));
      return {
        indexes: indexes.slice(0, INDEXES_MAX),
        incomplete: isIncomplete || indexes.length > INDEXES_MAX,
        observedMs: Math.round((options.ports.clock.monotonicUs() - sinceUs) / 1_000),
      };
    },
    GetQuotas: (_request, _context, { user }) => ({
      quotas: quotas
        .all()
        .filter(({ namespace }) => rangesOfNamespace(namespace).every(({ start }) => maySee(user, start))),
    }),
  });
}

async function measure(
  { replicas, withdrawal, options }: Node,
  { shards, prefixes }: { readonly shards: ReadonlySet<number>; readonly prefixes: readonly Buffer[] },
  { signal }: CallContext,
  user: User | undefined,
): Promise<storageV1.GetUsageResponse> {
  if (withdrawal.obstacle !== undefined) throw new SynodError('unavailable', withdrawal.obstacle);
  const pause = async (): Promise<void> => {
    await options.ports.scheduler.pause();
    signal.throwIfAborted();
  };
  const measured: number[] = [];
  const lines: UsageLine[] = [];
  const indexes: storageV1.DeclaredIndex[] = [];
  for (const shard of shards) {
    const host = replicas.hosts.get(shard);
    if (host === undefined) continue;
    await pause();
    const usage = await usageOf(host, prefixes, pause);
    // A replica that is removed meanwhile loses its rows.
    if (replicas.hosts.get(shard) !== host) continue;
    measured.push(shard);
    for (const line of usage.lines) lines.push(withReadableName(user, line));
    for (const [collection, definition] of usage.definitions) {
      if (definition === undefined || !maySee(user, collectionPrefix(collection))) continue;
      for (const { id, name } of indexesForQueries(definition)) indexes.push({ ...namesOf(collection), id, name });
    }
  }
  return {
    shards: measured,
    lines: foldedLines(lines, LINES_MAX).map(lineToWire),
    indexes: indexes.slice(0, INDEXES_MAX),
    ownOnly: user?.rights.operate === false,
  };
}

/** Returns the prefixes of the data that a user has asked for and may see, in order and none within another. */
function prefixesFor(user: User | undefined, namespace: string): Buffer[] {
  const all = [Buffer.alloc(0)];
  const readable = user === undefined || user.rights.operate ? all : user.rights.readablePrefixes();
  const chosen = namespace === '' ? all : rangesOfNamespace(namespace).map(({ start }) => start);
  const isWithin = (inner: Buffer, outer: Buffer): boolean => outer.equals(inner.subarray(0, outer.length));
  const common = readable
    .flatMap((own) => chosen.flatMap((wanted) => (isWithin(own, wanted) ? own : isWithin(wanted, own) ? wanted : [])))
    .sort((a, b) => a.compare(b));
  const outermost: Buffer[] = [];
  for (const prefix of common)
    if (outermost.length === 0 || !isWithin(prefix, outermost.at(-1) as Buffer)) outermost.push(prefix);
  return outermost;
}

/** Reports whether a user may know the size of the keys with a prefix. */
function maySee(user: User | undefined, prefix: Buffer): boolean {
  return user === undefined || user.rights.operate || user.rights.allows('read', prefix);
}

/** Drops the first part of some keys unless the user may read them. It may be a secret, as in `TOKEN/cart`. */
function withReadableName<T extends Pick<Labels, 'namespace' | 'kind' | 'name'>>(user: User | undefined, labels: T): T {
  const { namespace, kind, name } = labels;
  if (user === undefined || kind !== 'keys' || name === null) return labels;
  const keys = namespace === null || namespace === '' ? undefined : Namespace.of(namespace).keys;
  const prefix = Buffer.from(name);
  return user.rights.allows('read', keys?.add(prefix) ?? prefix) ? labels : { ...labels, name: null };
}

function namesOf(stored: string): { readonly namespace: string; readonly collection: string } {
  const { namespace, name } = Namespace.split(stored);
  return { namespace: namespace.name, collection: name };
}

/** Returns a function that runs its work after all work that it was given before. */
function oneAtATime(): <T>(user: string | undefined, work: () => Promise<T>) => Promise<T> {
  const waiting: (string | undefined)[] = [];
  let last: Promise<unknown> = Promise.resolve();
  return (user, work) => {
    if (waiting.filter((each) => each === user).length >= USAGE_CALLS_MAX)
      throw new SynodError('overloaded', `${USAGE_CALLS_MAX} of your requests for sizes wait at this node; back off`);
    waiting.push(user);
    const result = last.then(work).finally(() => waiting.shift());
    last = result.catch(() => undefined);
    return result;
  };
}
