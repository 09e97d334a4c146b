import { serviceDefinition } from '@synod/messages';
import { type CoordinationEntry, entryFromWire, type EtcdCoordination, type WatchHandler } from '@synod/metadata';
import { statusOf } from '@synod/rpc';
import { type Call, type Cancel, successor, SynodError, type Turnstile } from '@synod/runtime';

const RANGE = serviceDefinition('etcdserverpb.KV').Range;

/** Number of keys on the first page. Three of the largest values fit into one message, so this page can use the shared stream. */
const FIRST_PAGE_KEYS = 3;
/** Intended size of the later pages. */
const PAGE_BYTES = 2 * 1024 * 1024;
const PAGE_GROWTH_MAX = 32;
/** Estimated size of an entry without its key and value. */
export const ENTRY_BYTES = 64;

export interface Range {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

/** Point in the history of a cluster. */
export interface Position {
  readonly clusterId: string;
  readonly revision: bigint;
}

export interface Reading extends Position {
  readonly entries: CoordinationEntry[];
}

/** Reads one key, or the first page of a range. */
export async function readFirst(
  etcd: EtcdCoordination,
  range: Pick<Range, 'key'> & Partial<Range>,
  call: Call,
): Promise<Reading & { readonly more: boolean }> {
  const request = { body: { range: { ...range, limit: FIRST_PAGE_KEYS } }, bytes: 2 * range.key.length };
  const { header, kvs = [], more = false } = (await etcd.send(request, 'read', call)).range ?? {};
  return {
    clusterId: header?.clusterId ?? '',
    revision: BigInt(header?.revision ?? 0),
    entries: kvs.map(entryFromWire),
    more,
  };
}

/**
 * Reads a range at one revision, in pages.
 * @param keeps selects the entries to return
 */
export async function readAll(
  ports: { readonly etcd: EtcdCoordination; readonly turns: Turnstile },
  range: Range,
  call: Call,
  keeps = (_: CoordinationEntry) => true,
): Promise<Reading> {
  const { etcd, turns } = ports;
  const { clusterId, revision, ...first } = await readFirst(etcd, range, call);
  let { entries: page, more } = first;
  const entries = page.filter(keeps);
  let limit = nextLimit(page);
  while (more) {
    const key = successor((page.at(-1) as CoordinationEntry).key);
    try {
      const request = { key, rangeEnd: range.rangeEnd, limit, revision: String(revision) };
      const answer = await turns.run(call, () => etcd.read(RANGE, request, call));
      if (answer.header?.clusterId !== clusterId) throw replaced();
      [page, more] = [answer.kvs.map(entryFromWire), answer.more];
      for (const entry of page) if (keeps(entry)) entries.push(entry);
      limit = nextLimit(page);
    } catch (error) {
      const details = statusOf(error)?.details ?? '';
      if (details.endsWith('has been compacted')) return readAll(ports, range, call, keeps);
      // The values are much larger than those of the page before.
      if (!details.includes('larger than max') || limit <= FIRST_PAGE_KEYS) throw error;
      limit = Math.max(FIRST_PAGE_KEYS, Math.floor(limit / PAGE_GROWTH_MAX));
    }
  }
  return { clusterId, revision, entries };
}

function nextLimit(page: readonly CoordinationEntry[]): number {
  const bytes = page.reduce((sum, { key, value }) => sum + key.length + value.length + ENTRY_BYTES, 0);
  return Math.max(FIRST_PAGE_KEYS, Math.floor(page.length * Math.min(PAGE_GROWTH_MAX, PAGE_BYTES / bytes)));
}

/**
 * Watches a range, and calls `refused` if the cluster no longer has the history that the caller knows. Revisions of another history mean
 * nothing, so the watch would silently skip changes.
 * @param known latest point that the caller has seen
 */
export function follow(
  etcd: EtcdCoordination,
  range: Range & { readonly startRevision: bigint },
  known: Position,
  handler: WatchHandler & Required<Pick<WatchHandler, 'refused'>>,
): Cancel {
  let seen = known.revision;
  let checking: AbortController | undefined;
  const stop = (): void => {
    checking?.abort();
    cancel();
  };
  const fail = (): void => {
    stop();
    handler.refused(replaced());
  };
  /** Tells a member that lags from a cluster that was set back, for example to a copy of its data folders. */
  const check = async (revision: bigint, { signal }: AbortController): Promise<void> => {
    const now = await readFirst(etcd, { key: range.key }, { ...ENDLESS, signal }).catch(() => undefined);
    if (!signal.aborted && now !== undefined && now.revision < revision) fail();
  };
  const cancel = etcd.watch(range, {
    ...handler,
    events: (events, revision) => {
      if (revision > seen) seen = revision;
      handler.events(events, revision);
    },
    started: (member) => {
      if (member.clusterId !== known.clusterId) return fail();
      checking?.abort();
      if (member.revision < seen) void check(seen, (checking = new AbortController()));
      handler.started?.(member);
    },
  });
  return stop;
}

/** Call that no default time limit ends. Only its signal does. */
export const ENDLESS: Call = { deadlineUs: Number.MAX_SAFE_INTEGER, timeoutUs: Number.MAX_SAFE_INTEGER };

function replaced(): SynodError {
  return new SynodError(
    'failed-precondition',
    'the cluster was replaced or restored, and has another history; read the keys again',
  );
}
