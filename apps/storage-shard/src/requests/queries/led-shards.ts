import type { ShardLead } from '@synod/messages';
import { type ByteRange, keyOfPlace, type Layout, type RowCursor } from '@synod/records';
import type { ShardId } from '@synod/two-phase-commit';
import { arrive, StepReads } from '../../leader/reads/step-reads';
import type { RequestHost } from '../../leader/shard-host';
import type { RequestNode } from '../declaration';

/** Rows of one shard among those of a cursor. */
interface Part {
  readonly places: ByteRange[];
  cursor?: RowCursor;
}

/** Shards that this node leads, as one step reads them. Each is confirmed once, when the step first needs it. */
export class LedShards {
  /** Leaderships of the further shards that the sender of the request must confirm. */
  readonly leads: ShardLead[] = [];
  private readonly others = new Map<ShardId, Promise<StepReads>>();

  /**
   * @param home reads of the addressed shard
   * @param attested further shards for which the sender asks an attester
   */
  constructor(
    private readonly scope: { readonly node: RequestNode; readonly host: RequestHost; readonly layout: Layout },
    readonly home: StepReads,
    private readonly attested: readonly ShardId[] = [],
  ) {}

  /** Returns undefined if another node leads the shard. */
  hostOf(shard: ShardId): RequestHost | undefined {
    const { host, node } = this.scope;
    if (shard === host.parts.shard) return host;
    const other = node.replicas.hosts.get(shard);
    return other?.serves === true ? other : undefined;
  }

  /** @throws {SynodError} `not-leader` */
  readsOf(host: RequestHost): StepReads | Promise<StepReads> {
    if (host === this.scope.host) return this.home;
    return this.others.getOrInsertComputed(host.parts.shard, () => this.open(host));
  }

  /**
   * Prepares the reading of rows from several shards, without a copy. Returns undefined if another node leads one of them.
   * @throws {SynodError} `not-leader`, `wrong-shard`, and the other errors of a read
   */
  async locate(
    rows: readonly { readonly place: ByteRange; readonly shard: ShardId }[],
  ): Promise<RowCursor | undefined> {
    const { layout } = this.scope;
    const parts = new Map<ShardId, Part>();
    const owners = rows.map(({ place, shard }) => {
      const part = parts.get(shard) ?? parts.getOrInsert(shard, { places: [] });
      part.places.push(place);
      return part;
    });
    const hosts = [...parts.keys()].map((shard) => this.hostOf(shard));
    if (!hosts.every((host) => host?.parts.owns(layout.prefix) === true)) return undefined;
    const reads = await Promise.all((hosts as RequestHost[]).map(async (host) => this.readsOf(host)));
    const close = (): void => parts.forEach(({ cursor }) => cursor?.close());
    try {
      for (const [at, part] of [...parts.values()].entries()) {
        (hosts[at] as RequestHost).load.recordRead(() => part.places.map((place) => keyOfPlace(layout, place)));
        part.cursor = await (reads[at] as StepReads).locate(layout, part.places);
      }
    } catch (error) {
      close();
      throw error;
    }
    let at = 0;
    const next: RowCursor['next'] = () => {
      const row = owners[at]?.cursor?.next();
      if (!(row instanceof Promise)) at++;
      return row;
    };
    return { length: rows.length, next, close };
  }

  private async open(host: RequestHost): Promise<StepReads> {
    const { shard } = host.parts;
    const { term, latches, lead } = await arrive(host, this.attested.includes(shard) || undefined);
    if (lead !== undefined) this.leads.push({ shard, ...lead });
    return new StepReads(host, term, this.home.readTs, latches);
  }
}
