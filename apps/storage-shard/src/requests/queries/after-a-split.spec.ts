// Shard 0 has the definition and the indexes of a collection, and other shards have its records.
import type { Permit } from '@synod/access';
import { type NewestValue, ORDERED_SPAN, type RequestOf } from '@synod/messages';
import { RECORDS, recordOf } from '@synod/records';
import { ArrayCollection, decodeReport, decodeResult, encodeBatch, encodeStep } from '@synod/records/testing';
import { URGENT } from '@synod/runtime';
import { keyText } from '../../state/rows/key-text';
import { onePhaseOf } from '../../testing/requests';
import { ShardBench } from '../../testing/shard-bench';
import type { RequestNode } from '../declaration';
import { demandOf } from '../dispatch';
import { query } from '../kinds/query';

const things = new ArrayCollection({ byName: { fields: ['name'], unique: true } });
const { layout } = things;
const thing = (id: number) => ({ id, name: `n${id}`, text: 'old' });
const placeOf = (id: number) => layout.recordPlace(['id'], { id });
const NEW = layout.recordValue(JSON.stringify({ ...thing(1), text: 'new' }), []);
const LEAD = { round: 1, replica: 1, attesters: [2] };

let bench: ShardBench;
/** Requests to other nodes. */
let sent: string[];
beforeEach(async () => {
  bench = new ShardBench(2);
  sent = [];
  const writes = [...things.rowsOf([1, 2, 3].map(thing)).values()];
  for (const shard of [0, 1]) {
    jest.spyOn(bench.host(shard).parts, 'owns').mockReturnValue(true);
    const load = onePhaseOf(shard, { txn: `load ${shard}` });
    await bench.ask({ ...load, reads: [{ key: layout.prefix, version: 0n }], writes });
  }
});

async function splitAt(place: string) {
  const cut = keyText(layout.keyAt(place));
  const halves = { kept: { ...ORDERED_SPAN, end: cut }, given: { ...ORDERED_SPAN, start: cut } };
  await bench.propose(0, { kind: 'split', step: { kind: 'begin', child: 2, ...halves } });
  await bench.propose(0, { kind: 'split', step: { kind: 'commit', child: 2 } });
}

function requestOf(where: object, own: Partial<RequestOf<'query'>>): RequestOf<'query'> {
  const step = encodeStep(things.plan({ ...where }), undefined, {
    goal: { output: 'records', reverse: false },
    limits: { wanted: 1, rejectedMax: 10 },
    mark: undefined,
  });
  return { kind: 'query', shard: 0, collection: 'things', readTs: bench.now(), step, hidesOverdue: true, ...own };
}

/** @param far newest version of each record at shard 2, which another node leads */
function run(request: RequestOf<'query'>, far?: NewestValue, storeVersion = 8) {
  const shardOf = (key: string) => (key < keyText(layout.keyAt(RECORDS)) ? 0 : 2);
  const send = ({ kind }: { kind: string }) => {
    sent.push(kind);
    return Promise.resolve({ values: [far], rows: [], skippedShards: [] });
  };
  type Ask = (...args: unknown[]) => Promise<unknown>;
  const divider = {
    byKeys: (keys: Buffer[], _options: unknown, ask: Ask) => ask(shardOf(keyText(keys[0] as Buffer)), keys),
    inOrder: async (_range: unknown, _options: unknown, ask: Ask) => ({
      answer: await ask({ shard: 2, otherShards: [] }),
    }),
  };
  const routing = {
    store: { supports: () => storeVersion >= 8 },
    map: { shardsOf: () => [0, 2], spanOf: () => ({ start: keyText(layout.keyAt(RECORDS)) }) },
    firstNodeOf: () => 'far',
  };
  const node = {
    hostOf: () => bench.host(0),
    replicas: { hosts: new Map([[1, bench.host(1)]]) },
    accounts: { steps: new WeakMap() },
    router: { waits: { clock: bench.time }, divider, routing, send },
  };
  return bench.time.until(
    Promise.resolve(query.runAtNode(node as unknown as RequestNode, request, URGENT, {} as Permit)),
  );
}

describe('a short step without a timestamp of its own', () => {
  beforeEach(() => splitAt(RECORDS));

  /** @param above distance of the far record's version from the timestamp that the client knows */
  async function find(where: object, above: bigint, value: Buffer | null = NEW) {
    const request = requestOf(where, { newest: true });
    const { result, readTs } = await run(request, { value: value ?? undefined, version: request.readTs + above });
    if (result.length === 0) return 'needs a timestamp';
    return { texts: decodeResult(result).matches.map(({ row }) => recordOf(row)['text']), readTs };
  }

  it('takes a record that is no newer than its snapshot, and offers that snapshot to no further step', async () => {
    expect(await find({ name: 'n1' }, 0n)).toEqual({ texts: ['new'], readTs: undefined });
    expect(sent).toEqual(['get']);
  });

  it('needs a timestamp for a record that is newer than its snapshot', async () => {
    expect(await find({ name: 'n1' }, 1n)).toBe('needs a timestamp');
  });

  it('needs a timestamp for a record that is gone', async () => {
    expect(await find({ name: 'n1' }, 0n, null)).toBe('needs a timestamp');
  });

  it('needs a timestamp for a range of another shard', async () => {
    expect(await find({ id: { $gt: 0 } }, 0n)).toBe('needs a timestamp');
  });
});

it('a step sends no batch before the upgrade is finalized', async () => {
  await splitAt(RECORDS);
  const step = run(requestOf({ name: 'n1', text: 'new' }, {}), { value: NEW, version: 1n }, 7);
  await Promise.allSettled([step]);
  expect(sent).toEqual(['read']);
  expect(decodeResult((await step).result).count).toBe(1);
});

describe('a batch', () => {
  beforeEach(() => splitAt(placeOf(3)));

  function batchOf(shards: Readonly<Record<number, number>>, own: Partial<RequestOf<'query'>> = {}) {
    const items = Object.entries(shards).map(([id, shard]) => {
      const bytes = Buffer.from(placeOf(Number(id)), 'latin1');
      return { place: { bytes, start: 0, end: bytes.length }, shard, sourceNumber: 0, verdict: 'untested' } as const;
    });
    const batch = encodeBatch({ items, needsRecords: true, wanted: 10 });
    return { items, request: requestOf({ name: { $gte: '' }, text: 'other' }, { batch, ...own }) };
  }

  async function outcomesOf(shards: Readonly<Record<number, number>>) {
    const { items, request } = batchOf(shards);
    return decodeReport(layout, items, (await run(request)).result).findings.map(({ outcome }) => outcome);
  }

  it('is examined at all shards that the node leads', async () => {
    expect(await outcomesOf({ 1: 0, 2: 0, 3: 1 })).toEqual(['fails', 'fails', 'fails']);
  });

  it('is declined if a split has taken one of its records', async () => {
    expect(await outcomesOf({ 1: 0, 2: 0, 3: 0 })).toEqual([]);
  });

  it('is declined if another node leads one of its shards', async () => {
    expect(await outcomesOf({ 1: 0, 3: 2 })).toEqual([]);
  });

  it('names the leadership of each shard for the attester', async () => {
    for (const shard of [0, 1]) jest.spyOn(bench.host(shard).leadership, 'lead').mockReturnValue(LEAD);
    const { leads } = await run(batchOf({ 1: 0, 3: 1 }, { attested: true, otherShards: [1] }).request);
    expect(leads?.map(({ shard }) => shard)).toEqual([0, 1]);
  });

  it('does not queue behind the steps that wait for it', () => {
    expect(demandOf(batchOf({ 1: 0 }).request)?.lane).not.toBe(demandOf(requestOf({}, {}))?.lane);
  });
});
