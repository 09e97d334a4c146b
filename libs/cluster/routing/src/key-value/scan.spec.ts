import { SynodError, UNLIMITED } from '@synod/runtime';
import { MemoryNodes } from '../testing/memory-nodes';
import { MergedScan } from './scan';
import { rangeOf } from './scan-range';

const KEYS = Array.from({ length: 12 }, (_, index) => `k/${index + 10}`);

let cluster: MemoryNodes;
let client: ReturnType<MemoryNodes['client']>;

beforeEach(async () => {
  cluster = new MemoryNodes(2);
  client = cluster.client();
  await cluster.time.until(client.routing.ready());
  writeAll('old');
});

function writeAll(value: string): void {
  const ts = cluster.nextTs();
  for (const key of KEYS)
    cluster.shards[client.routing.shardOf(Buffer.from(key))]!.state.write(key, ts, Buffer.from(value));
}

type Reply = 'refusal' | 'behind' | 'rows';

/** Lets shard 0 reply to its next lists as given. All keys are overwritten when it is behind. Returns the timestamps of the lists. */
function script(replies: Reply[]): Set<bigint> {
  const shard = cluster.shards[0]!;
  const handle = shard.handle.bind(shard);
  const timestamps = new Set<bigint>();
  jest.spyOn(shard, 'handle').mockImplementation((request) => {
    if (request.kind !== 'list') return handle(request);
    const { readTs, start, otherShards } = request;
    timestamps.add(readTs);
    const reply = replies.shift();
    if (reply === 'refusal') throw new SynodError('overloaded', 'back off');
    if (reply !== 'behind') return handle(request);
    writeAll('new');
    return { kind: 'listed', rows: [], resume: start, behind: true, skippedShards: otherShards };
  });
  return timestamps;
}

async function expectList(value: string, at?: bigint): Promise<void> {
  const found: string[] = [];
  const readTs = at ?? (() => client.timestamps.next());
  const scan = new MergedScan(client.router, rangeOf({ prefix: 'k/' }), { limit: 2, readTs });
  for (let more = true; more;) {
    const page = await cluster.time.until(scan.nextPage());
    found.push(...page.rows.map((row) => `${row.key.toString()}=${row.value.toString()}`));
    ({ more } = page);
  }
  expect(found).toEqual(KEYS.map((key) => `${key}=${value}`));
}

// Invariant `one-snapshot-per-list`.
it('a refused first page that has fallen behind begins again at all shards', async () => {
  const timestamps = script(['refusal', 'behind']);
  await expectList('new');
  expect(timestamps.size).toBe(2);
});

it('a later page keeps its timestamp, however far behind it is', async () => {
  const replies: Reply[] = ['rows', 'refusal', 'behind'];
  const timestamps = script(replies);
  await expectList('old');
  expect([timestamps.size, replies.length]).toEqual([1, 0]);
});

it.each(['refusal', 'behind'] as const)('a first page keeps its timestamp after the reply %s alone', async (reply) => {
  const timestamps = script([reply]);
  await expectList('old');
  expect(timestamps.size).toBe(1);
});

it('a list at a given timestamp keeps it', async () => {
  script(['refusal', 'behind']);
  await expectList('old', cluster.nextTs());
});

it('a first page stops beginning again if that does not help', async () => {
  const timestamps = script(Array.from({ length: 20 }, (): Reply[] => ['refusal', 'behind']).flat());
  await expectList('new');
  expect(timestamps.size).toBe(9);
});

it('a client reads fewer pages at a time after one has begun again', async () => {
  const { pages } = client.router;
  // The window becomes whole again when its last call leaves.
  await pages.enter(UNLIMITED);
  script(['refusal', 'behind', 'refusal', 'behind']);
  await expectList('new');
  let running = 1;
  while (!(pages.enter(UNLIMITED) instanceof Promise)) running++;
  expect(running).toBe(63);
});
