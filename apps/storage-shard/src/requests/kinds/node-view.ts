import {
  type AnswerTo,
  isDefinitionKey,
  type RequestOf,
  type Row,
  type ScanRange,
  type ShardLead,
} from '@synod/messages';
import type { RowView, ViewPage, ViewRange } from '@synod/records';
import { isOverdue } from '@synod/routing';
import { type Call, callWithin, isTooLarge, successor, SynodError, type Work } from '@synod/runtime';
import type { ShardId } from '@synod/two-phase-commit';
import type { RequestHost } from '../../leader/shard-host';
import type { RequestNode } from '../declaration';
import { listAtNode } from './list';

/** Time limit for the reads of one step at other nodes, unless the caller leaves sooner. */
const STEP_US = 30_000_000;
/** Number of rows that a step lists in one slice. Another node sends more, to save round trips. */
const SLICE_ROWS = 1_000;

/**
 * Rows of a snapshot, for one step of a query. The node reads the shards that it leads directly, and asks the leaders of the others.
 *
 * Invariant `confirmed-once-per-step`: a shard's leader is confirmed after the snapshot's timestamp was issued, by a majority or by the
 * client's attester. Any later leader writes above that timestamp, so the further reads of the step need no confirmation.
 */
export class NodeView implements RowView {
  private readonly confirmed = new Set<ShardId>();
  private readonly options: { readonly call: Call };
  /** Whether the latest slice has listed a page here, and has read no records yet. */
  private hasListed = false;

  /** @param leads present if the client asks an attester for `request.shard` */
  constructor(
    private readonly node: RequestNode,
    private readonly request: RequestOf<'query'>,
    private readonly work: Work,
    private readonly leads: ShardLead[] | undefined,
  ) {
    const { clock } = node.router.waits;
    this.options = { call: callWithin(clock, Math.min(STEP_US, (work.deadlineUs ?? Infinity) - clock.monotonicUs())) };
  }

  async read(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    const { values } = await (this.isOwnDefinition(keys) ? this.readOwnDefinition(keys) : this.readAtOwners(keys));
    return values.map(
      ({ value, version, deadline }, at) => value && { key: keys[at] as Buffer, value, version, deadline },
    );
  }

  readSome(keys: readonly Buffer[]): Promise<(Row | undefined)[]> {
    return this.read(keys).catch((error: unknown) => {
      if (!isTooLarge(error) || keys.length < 2) throw error;
      return this.readSome(keys.slice(0, Math.ceil(keys.length / 4)));
    });
  }

  async scan({ reverse, keysOnly, ...range }: ViewRange, limit: number): Promise<ViewPage> {
    const { readTs } = this.request;
    for (let { start, end } = range; ;) {
      const { answer, beyond } = await this.node.router.divider.inOrder(
        { start, end, reverse },
        this.options,
        ({ shard, otherShards, epochs }) =>
          this.list({ kind: 'list', shard, otherShards, epochs, start, end, limit, readTs, reverse, keysOnly }),
      );
      const { rows, resume } = answer;
      const rest: ScanRange | undefined =
        resume === undefined ? beyond : reverse ? { start, end: successor(resume) } : { start: resume, end };
      if (rest === undefined || rows.length > 0) return { rows, after: rest && rows.at(-1)?.key };
      ({ start, end } = rest);
    }
  }

  hides(row: Row): boolean {
    return this.request.hidesOverdue && isOverdue(row, this.request.readTs);
  }

  pause(): Promise<void> | undefined {
    this.hasListed = false;
    return this.work.slice();
  }

  /** A page of entries shares its slice with the first read of its records. Otherwise every waiting step would hold a page. */
  private sliceForRead(): Promise<void> | undefined {
    if (!this.hasListed) return this.work.slice();
    this.hasListed = false;
    return undefined;
  }

  /** Every shard of a collection has a copy of its definition. */
  private isOwnDefinition([key, other]: readonly Buffer[]): boolean {
    return (
      key !== undefined &&
      other === undefined &&
      isDefinitionKey(key) &&
      this.node.hostOf(this.request.shard).parts.owns(key)
    );
  }

  private readOwnDefinition(keys: readonly Buffer[]): Promise<Pick<AnswerTo<'read'>, 'values'>> {
    return this.readAt(this.request.shard, keys).catch((error: unknown) => {
      if (!hasKind(error, 'wrong-shard')) throw error;
      return this.readAtOwners(keys);
    });
  }

  private readAtOwners(keys: readonly Buffer[]): Promise<Pick<AnswerTo<'read'>, 'values'>> {
    return this.node.router.divider.byKeys(keys, this.options, (shard, own) => this.readAt(shard, own));
  }

  private readAt(shard: ShardId, keys: readonly Buffer[]): Promise<AnswerTo<'read'>> {
    const { readTs } = this.request;
    return this.send({ kind: 'read', shard, keys, readTs }, async (host, attested) => {
      const answer = await host.reads.read(
        { kind: 'read', shard, keys, readTs, attested },
        { slice: () => this.sliceForRead() },
      );
      this.confirm(shard, answer.lead && { shard, ...answer.lead });
      return answer;
    });
  }

  private list(request: RequestOf<'list'>): Promise<AnswerTo<'list'>> {
    if (request.otherShards.length > 0) return this.listSeveral(request);
    return this.send(request, async (host, attested) => {
      const limit = Math.min(request.limit, SLICE_ROWS);
      const answer = await listAtNode(new Map([[request.shard, host]]), { ...request, limit, attested }, this.work);
      this.confirm(request.shard, answer.leads?.[0]);
      this.hasListed = true;
      return answer;
    });
  }

  /** Lists shards of one node, most of which are empty. */
  private async listSeveral(request: RequestOf<'list'>): Promise<AnswerTo<'list'>> {
    const { router, replicas } = this.node;
    const host = replicas.hosts.get(request.shard);
    if (host?.serves === true)
      try {
        host.load.record(request);
        const limit = Math.min(request.limit, SLICE_ROWS);
        return await router.listHere({ ...request, limit }, (list) => listAtNode(replicas.hosts, list, this.work));
      } catch (error) {
        if (!hasKind(error, 'not-leader')) throw error;
      }
    return router.send(request, this.options);
  }

  private send<const R extends RequestOf<'read' | 'list'>>(
    request: R,
    runHere: (host: RequestHost, attested: true | undefined) => Promise<AnswerTo<R>>,
  ): Promise<AnswerTo<R>> {
    const { node, options } = this;
    const { shard } = request;
    const isAddressed = shard === this.request.shard;
    if (!isAddressed && node.replicas.hosts.get(shard)?.serves !== true) return node.router.send(request, options);
    const host = node.hostOf(shard);
    host.checkHasSpan();
    if (request.kind === 'list' || !this.isOwnDefinition(request.keys)) host.load.record(request);
    const answer = runHere(host, this.confirmed.has(shard) || (isAddressed && this.leads !== undefined) || undefined);
    // The client would take this error as news about the shard that it has addressed.
    return isAddressed
      ? answer
      : answer.catch((error: unknown) => {
          if (!hasKind(error, 'not-leader')) throw error;
          return node.router.send(request, options);
        });
  }

  private confirm(shard: ShardId, lead: ShardLead | undefined): void {
    if (lead !== undefined && !this.confirmed.has(shard)) this.leads?.push(lead);
    this.confirmed.add(shard);
  }
}

function hasKind(error: unknown, kind: SynodError['kind']): boolean {
  return error instanceof SynodError && error.kind === kind;
}
