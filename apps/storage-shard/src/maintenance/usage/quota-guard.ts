import { grownNamespace, type StorageRequest } from '@synod/messages';
import { type Quota, QUOTA_WARNING_SHARE, QuotaView } from '@synod/metadata';
import { SynodError } from '@synod/runtime';
import type { BackgroundTask } from '../background-task';
import type { TaskNode } from '../replicas/shard-replicas';
import { refusedBy } from './namespace-rules';

const ANY_NAMESPACE = { has: (name: string): boolean => name !== '' };
const SIZE_UNITS = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB'];

/**
 * Task that refuses the writes that would grow a namespace beyond its quota. Every write of
 * every client passes the leader of a shard, so no other door needs a guard. A cluster without quotas pays one comparison for a request.
 */
export class QuotaGuard implements BackgroundTask {
  /** Undefined while the cluster has no quota. */
  view: QuotaView | undefined;
  /** Names of the namespaces that have used up their quotas. */
  readonly full = new Set<string>();
  private stopped = false;

  /** @param changed called when a quota or one of its parts has changed */
  constructor(
    private readonly node: Pick<TaskNode, 'options' | 'routing'>,
    private readonly changed: () => void,
  ) {}

  /** Opens or closes the view, as the settings demand. */
  follow(): void {
    const isWanted = this.node.routing.store.settings.hasQuotas === true && !this.stopped;
    if (isWanted === (this.view !== undefined)) return;
    const { ports, coordination } = this.node.options;
    this.view?.close();
    this.full.clear();
    this.view = isWanted ? new QuotaView({ ...ports, coordination }, this.quotaChanged.bind(this)) : undefined;
    this.changed();
  }

  /** @throws {SynodError} `unavailable` until the quotas have been read */
  all(): Quota[] {
    if (!this.node.routing.store.ready || this.view?.ready === false) throw notRead();
    return [...(this.view?.quotas.values() ?? [])];
  }

  /** @throws {SynodError} `no-space` if the request would grow a full namespace; `unavailable` if that is not known yet */
  check(request: StorageRequest): void {
    const { view, full } = this;
    if (view === undefined || (view.ready && full.size === 0)) return;
    const name = refusedBy(grownNamespace, request, view.ready ? full : ANY_NAMESPACE);
    if (name !== undefined) throw view.ready ? exceeded(view.quotas.get(name) as Quota) : notRead();
  }

  stop(): void {
    this.stopped = true;
    this.view?.close();
  }

  private quotaChanged(namespace: string, present: Quota | undefined, before: Quota | undefined): void {
    const [is, was] = [stateOf(present), stateOf(before)];
    if (is === 'full') this.full.add(namespace);
    else this.full.delete(namespace);
    this.changed();
    if (is === was) return;
    const { log } = this.node.options.ports;
    const fields = { ...present, namespace };
    if (is === 'full') log.warn('a namespace has used up its quota: rejecting writes that add data', fields);
    else if (was === 'full') log.info('a namespace is within its quota again', fields);
    else if (is === 'nearly full') log.warn('a namespace has nearly used up its quota', fields);
  }
}

function stateOf(quota: Quota | undefined): 'full' | 'nearly full' | 'roomy' {
  const share = quota === undefined ? 0 : quota.usedBytes / quota.limitBytes;
  if (share >= 1) return 'full';
  return share >= QUOTA_WARNING_SHARE ? 'nearly full' : 'roomy';
}

function exceeded({ namespace, limitBytes, usedBytes }: Quota): SynodError {
  return new SynodError(
    'no-space',
    `the namespace ${namespace} has used up its quota of ${sizeText(limitBytes)}, with about ${sizeText(usedBytes)}; delete data (see \`synod usage\`), or raise the quota with \`synod namespace quota ${namespace} --size SIZE\``,
    { reason: 'quota-exceeded', namespace },
  );
}

function notRead(): SynodError {
  return new SynodError('unavailable', 'this node has not read the quotas yet');
}

function sizeText(bytes: number): string {
  const power = Math.min(SIZE_UNITS.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${Number((bytes / 1_024 ** power).toFixed(1))} ${SIZE_UNITS[power]}`;
}
