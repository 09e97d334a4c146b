import { SynodError } from '@synod/runtime';
import { type AnyRecord, type Collection, countOf, many, one, type Relation } from '@synod/sdk';
import type { World } from '@synod/simulation';
import { Broken } from '../broken';
import type { Application } from '../sdk/application';
import type { Workload } from '../workload/workload';

type Handles = Record<'orders' | 'lines' | 'claims', Collection>;

const ORDERS = 2;
const LINES_MAX = 3;

/**
 * Writers give an order and all its lines a new revision in one transaction, and readers include the lines. Further clients claim an order
 * only if an included count finds no claim. They write different records, so only the check of the relation's range keeps two of them apart.
 */
export class RelationUsers implements Workload<Application> {
  readonly name = 'relations';
  readonly clients = 4;
  private readonly handles = new Map<Application, Handles>();

  constructor(
    private readonly world: World,
    private readonly apps: () => readonly Application[],
  ) {}

  async prepare(): Promise<void> {
    for (const app of this.apps()) {
      const orders: Collection = await app.synod.collection('orders', { key: ['id'] });
      const lines: Collection = await app.synod.collection('lines', { key: ['id'], indexes: { byOrder: ['order'] } });
      const claims: Collection = await app.synod.collection('claims', { key: ['order', 'client'] });
      this.handles.set(app, { orders, lines, claims });
      for (let id = 0; id < ORDERS; id++) await orders.put({ id, revision: 0, size: 0 });
    }
  }

  async step(app: Application, client: number): Promise<void> {
    const handles = this.handles.get(app) as Handles;
    try {
      if (client === 0) await revise(app, handles);
      else if (client === 1) await this.read(app, handles);
      else await claimOrFree(app, handles, client);
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      if (['corrupt', 'invalid-argument', 'not-found', 'failed-precondition', 'wrong-shard'].includes(error.kind))
        throw new Broken('history', 'query-equals-records', error.message);
    }
  }

  finish(): Promise<void> {
    return Promise.resolve();
  }

  check(): [] {
    return [];
  }

  private async read({ random }: Application, handles: Handles): Promise<void> {
    const query = handles.orders.find({}, { include: linesOf(handles) });
    const way = random.below(3);
    if (way === 0) (await query.page()).records.forEach(checkOrder);
    else if (way === 1) for await (const order of query) checkOrder(order);
    else
      for await (const { records } of query.live()) {
        records.forEach(checkOrder);
        break;
      }
    this.world.probes.sometimes('relation-compared');
  }
}

function linesOf({ orders, lines }: Handles): Record<'lines' | 'count', Relation> {
  return {
    lines: many(lines, { order: 'id' }, { include: { order: one(orders, { id: 'order' }) } }),
    count: countOf(lines, { order: 'id' }),
  };
}

function checkOrder(order: AnyRecord): void {
  const lines = order['lines'] as { revision: number; order: AnyRecord | null }[];
  const revisions = lines.flatMap((line) => [line.revision, line.order?.['revision']]);
  const hasAll = lines.length === order['size'] && lines.length === order['count'];
  if (hasAll && revisions.every((revision) => revision === order['revision'])) return;
  throw new Broken('history', 'relations-share-the-snapshot', `a query has found ${JSON.stringify(order)}`);
}

function revise({ synod, random }: Application, handles: Handles): Promise<void> {
  const id = random.below(ORDERS);
  return synod.transaction(async (tx) => {
    const [orders, lines] = [handles.orders.in(tx), handles.lines.in(tx)];
    const old = (await orders.get({ id })) as AnyRecord;
    const [revision, size] = [Number(old['revision']) + 1, (Number(old['size']) % LINES_MAX) + 1];
    const own = lines.find({ order: id });
    await (size === 1 ? own.deleteMany() : own.updateMany({ revision }));
    await lines.insert({ id: `${id}/${revision}`, order: id, revision });
    await orders.put({ id, revision, size });
    checkOrder((await orders.findOne({ id }, { include: linesOf(handles) })) as AnyRecord);
  });
}

function claimOrFree(app: Application, { orders, claims }: Handles, client: number): Promise<unknown> {
  const include = { claims: countOf(claims, { order: 'id' }) };
  return app.synod.transaction(async (tx) => {
    const count = (await orders.in(tx).findOne({ id: 0 }, { include }))?.claims ?? 0;
    if (count > 1) throw new Broken('invariant', 'no-phantoms', 'an order has two claims');
    await app.sleep(1 + app.random.below(100_000));
    return count === 0 ? claims.in(tx).insert({ order: 0, client }) : claims.in(tx).find({ order: 0 }).deleteMany();
  });
}
