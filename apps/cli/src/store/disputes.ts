import { Command, InvalidArgumentError } from 'commander';
import type { DisputedRow, DisputePage, RowVariant } from '@synod/messages';
import { LOGICAL_BITS } from '@synod/metadata';
import { SynodError, systemTimers } from '@synod/runtime';
import { type Client, disputedRows, readDispute, settleDispute } from '@synod/sdk';
import { UsageError } from '@synod/service-kit';
import { escapeBytes, table } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { countText, sizeText } from '../units';
import { show, viewCommand, type ViewOptions } from './admin-api';

const ROWS_DEFAULT = 20;
/** Number of bytes of a value that the text shows. */
const SHOWN_BYTES = 60;
const USER_KINDS: readonly DisputedRow['kind'][] = ['value', 'old-value', 'large-value', 'intent', 'deadline'];
const PHASES = {
  none: 'no rows are disputed',
  comparing: 'the replicas are still being compared, so more rows may follow',
  open: 'waiting for an operator',
  settling: 'the right copy is being written',
} as const;

/** Dispute of one shard, with its first rows. */
export interface ShardDispute extends Pick<DisputePage, 'phase' | 'wholeShard' | 'rows'> {
  readonly shard: number;
  /** Whether the dispute has further rows. */
  readonly more: boolean;
}

interface ShardOption {
  readonly shard?: number;
}

export function disputesCommand(): Command {
  const list = viewCommand('list', 'Show the disputed rows, with the copy of each node. This is the default.')
    .option('--shard <number>', 'only this shard', atLeast(0))
    .option('--limit <count>', 'maximum number of rows for each shard', atLeast(1), ROWS_DEFAULT)
    .action(print);
  const settleRows = withEndpoints(new Command('settle'))
    .description("Replace the disputed rows on all replicas by one node's copy. The other copies are lost.")
    .argument('<node>', 'storage node with the right copy')
    .option('--shard <number>', 'only the rows of this shard', atLeast(0))
    .argument('[key]', 'only this key, written as in the list (\\xNN is one byte)', keyOf)
    .action(settle);
  return new Command('disputes')
    .description('Show the rows in which replicas differ without a majority, and name the right copy.')
    .addCommand(list, { isDefault: true })
    .addCommand(settleRows);
}

async function print(options: ViewOptions & ShardOption & { readonly limit: number }): Promise<void> {
  const { disputes, failures } = await withClient(options, async (client) => {
    const { pages, failures } = await findDisputes(client, options.shard);
    const disputes: ShardDispute[] = [];
    for (const [shard, page] of pages) {
      const rows: DisputedRow[] = [];
      for await (const row of disputedRows(client.store.router, shard, page)) if (rows.push(row) > options.limit) break;
      const { phase, wholeShard } = page;
      disputes.push({
        shard,
        phase,
        wholeShard,
        rows: rows.slice(0, options.limit),
        more: rows.length > options.limit,
      });
    }
    return { disputes, failures };
  });
  if (disputes.length > 0 || failures.length === 0)
    show(options, { disputes: disputes.map(jsonOf) }, disputesText(disputes));
  throwFirst(failures);
}

function settle(nodeId: string, key: Buffer | undefined, options: EndpointOptions & ShardOption): Promise<void> {
  return withClient(options, async (client) => {
    await client.store.routing.ready();
    const keyShard = key && client.store.routing.shardOf(key);
    if (keyShard !== undefined && keyShard !== (options.shard ?? keyShard))
      throw new UsageError(`the key belongs to shard ${keyShard}; leave out --shard`);
    const { pages, failures } = await findDisputes(client, keyShard ?? options.shard);
    if (pages.size === 0 && failures.length === 0)
      process.stdout.write(`${key === undefined ? PHASES.none : 'the key is not disputed'}\n`);
    for (const shard of pages.keys()) {
      try {
        const { phase } = await settleDispute({ router: client.store.router, timers: systemTimers }, shard, {
          nodeId,
          key,
        });
        if (phase === 'none') process.stdout.write(`shard ${shard} serves all its rows again\n`);
        else if (key !== undefined)
          process.stdout.write(`the key is settled; other rows of shard ${shard} stay disputed\n`);
        else failures.push(new Error(`${nodeId} has no copy of some rows of shard ${shard}; see "${SYNOD} disputes"`));
      } catch (error) {
        if (!(error instanceof SynodError)) throw error;
        failures.push(error);
      }
    }
    throwFirst(failures);
  });
}

/** Asks the leaders for their disputes, because reports may lag. A shard without a leader does not hide the other shards. */
async function findDisputes(
  { store: { router } }: Client,
  only: number | undefined,
): Promise<{ pages: Map<number, DisputePage>; failures: Error[] }> {
  const shardCount = (await router.readMap()).shards.length;
  if (only !== undefined && only >= shardCount)
    throw new UsageError(`--shard is ${only}: the shards are 0 to ${shardCount - 1}`);
  const shards = only === undefined ? Array.from({ length: shardCount }, (_, shard) => shard) : [only];
  const answers = await Promise.allSettled(
    shards.map(async (shard) => [shard, await readDispute(router, shard)] as const),
  );
  return {
    pages: new Map(
      answers.flatMap((each) => (each.status === 'fulfilled' && each.value[1].phase !== 'none' ? [each.value] : [])),
    ),
    failures: answers.flatMap((each) => (each.status === 'rejected' ? (each.reason as Error) : [])),
  };
}

function throwFirst([first]: readonly Error[]): void {
  if (first !== undefined) throw first;
}

export function disputesText(disputes: readonly ShardDispute[]): string {
  if (disputes.length === 0) return `${PHASES.none}\n`;
  const sections = disputes.map(({ shard, phase, wholeShard, rows, more }) => {
    const count = `${more ? 'more than ' : ''}${countText(rows.length, 'disputed row')}`;
    const heading = `shard ${shard}: ${count}${wholeShard ? ', and the whole shard has stopped' : ''}; ${PHASES[phase]}\n`;
    return `${heading}${table([['key', 'row', 'nodes', 'written', 'value'], ...rows.flatMap(rowLines)])}`;
  });
  const hints = [
    ...(disputes.some(({ more }) => more) ? ['Raise --limit to see more rows.'] : []),
    'A (copy) has received its rows from another node, so it is no second opinion.',
    `Name the node with the right rows: "${SYNOD} disputes settle NODE [KEY]".`,
  ];
  return `${[...sections, ...hints].join('\n')}\n`;
}

function rowLines({ kind, key, variants }: DisputedRow): string[][] {
  const name = USER_KINDS.includes(kind) ? escapeBytes(key) : `(${key.toString('hex')})`;
  const from = firstShown(variants.filter(({ state }) => state === 'present').map(({ value }) => value));
  return variants.map((variant, index) => [
    index === 0 ? name : '',
    index === 0 ? kind : '',
    variant.holders
      .map(({ nodeId, witness }) => `${escapeBytes(Buffer.from(nodeId))}${witness ? '' : '(copy)'}`)
      .join(' '),
    variant.version === 0n ? '' : new Date(Number(variant.version >> LOGICAL_BITS)).toISOString(),
    valueText(variant, from),
  ]);
}

/** Returns the offset from which to show long values, so that their first difference is visible. */
function firstShown([first = Buffer.alloc(0), ...others]: readonly Buffer[]): number {
  let same = 0;
  while (same < first.length && others.length > 0 && others.every((other) => other[same] === first[same])) same++;
  return same < SHOWN_BYTES ? 0 : same - SHOWN_BYTES / 2;
}

function valueText({ state, value }: RowVariant, from: number): string {
  if (state !== 'present') return `(${state})`;
  const shown = value.subarray(from, from + SHOWN_BYTES);
  const part = shown.length === value.length ? '' : ` (from byte ${from} of ${sizeText(value.length)})`;
  return `"${escapeBytes(shown)}"${part}`;
}

function jsonOf({ rows, ...dispute }: ShardDispute): object {
  return {
    ...dispute,
    rows: rows.map(({ kind, key, variants }) => ({
      kind,
      key: key.toString('base64'),
      variants: variants.map(({ holders, state, value, version }) => ({
        nodes: holders.map(({ nodeId, witness }) => ({ node: nodeId, witness })),
        state,
        value: state === 'absent' || state === 'deleted' ? null : value.toString('base64'),
        version: version.toString(),
      })),
    })),
  };
}

/** Reverses `escapeBytes`. Other text stands for its UTF-8 bytes. */
export function keyOf(text: string): Buffer {
  if (text === '') throw new InvalidArgumentError('A key has at least 1 byte.');
  const parts = text.split(/\\x([0-9a-fA-F]{2})/);
  return Buffer.concat(parts.map((part, index) => Buffer.from(part, index % 2 === 1 ? 'hex' : 'utf8')));
}

function atLeast(min: number): (text: string) => number {
  return (text) => {
    if (!/^\d{1,9}$/.test(text) || Number(text) < min)
      throw new InvalidArgumentError(`Expected a whole number from ${min}.`);
    return Number(text);
  };
}
