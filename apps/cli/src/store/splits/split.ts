import { Command } from 'commander';
import { outlineShards, readStoreState, type ShardOutline, type SpannedState } from '@synod/metadata';
import { spanText } from '@synod/records';
import { confirm } from '../../confirmation';
import { type EndpointOptions, withClient, withEndpoints } from '../../session';
import { SYNOD } from '../../terminal';
import { countText, parseCount } from '../../units';
import { ADMIN, order } from '../admin-api';
import { followStore, type Progress } from '../follow';
import { splitsOf, splitText } from './split-progress';

interface SplitOptions extends EndpointOptions {
  readonly yes?: boolean;
}

const HELP = `
Ctrl-C stops only the wait. If you repeat the command during the split, it only waits again. If you
repeat it after the split has ended, it halves the shard once more.

To begin, a split needs all replicas of the shard running and in agreement, and moves must not be
paused. It pauses while rows are disputed, or a node of the new shard has a full disk.

Examples:
  synod shards split 3 7`;

export function splitCommand(): Command {
  return (
    withEndpoints(new Command('split'))
      .description('Split hashed shards in half, and wait. This cannot be undone.')
      .argument('<shard...>', 'numbers of the shards', (text, earlier: number[] | undefined) => [
        ...(earlier ?? []),
        parseCount(text),
      ])
      .option('--yes', 'do not ask')
      .addHelpText('after', HELP)
      // `synod shards` has the connection options too, and reads them wherever they stand.
      .action((shards: number[], _: unknown, command: Command) => split(shards, command.optsWithGlobals()))
  );
}

function split(shards: readonly number[], options: SplitOptions): Promise<void> {
  return withClient(options, async ({ etcd }) => {
    const outlines = outlineShards(await readStoreState(etcd));
    const cuts = [...new Set(shards)].map((shard) => ({ shard, slot: cutOf(shard, outlines) }));
    if (options.yes !== true)
      await confirm(`A split cannot be undone. Split ${countText(cuts.length, 'shard')}?`, 'nothing was split');
    const children: number[] = [];
    for (const cut of cuts) children.push((await order(etcd, ADMIN.SplitShard, cut)).child);
    const { descriptors } = await followStore(etcd, (store) => progressOf(store, children));
    for (const child of descriptors.filter(({ shard }) => children.includes(shard)))
      process.stdout.write(`shard ${child.parent} has given the slots ${spanText(child)} to shard ${child.shard}\n`);
  });
}

/** Returns the middle slot of a shard, or the cut of its unfinished split. */
function cutOf(shard: number, outlines: readonly ShardOutline[]): number {
  const outline = outlines[shard];
  if (outline === undefined) throw new Error(`shard ${shard} does not exist; see "${SYNOD} shards"`);
  if (outline.slots === undefined)
    throw new Error(`shard ${shard} holds collections, and splits by itself; see --split-size of "${SYNOD} settings"`);
  if (outline.splitsFrom !== undefined)
    throw new Error(`shard ${shard} still receives its rows; wait until that split has ended`);
  const [first, end] = outline.slots;
  if (end - first < 2) throw new Error(`shard ${shard} has a single hash slot`);
  return outlines.find(({ splitsFrom }) => splitsFrom === shard)?.slots?.[0] ?? (first + end) >> 1;
}

function progressOf(store: SpannedState, children: readonly number[]): Progress | undefined {
  const left = splitsOf(store).filter(({ child }) => children.includes(child));
  const shown = left.find(({ obstacle }) => obstacle !== null) ?? left[0];
  if (shown === undefined) return undefined;
  // Half of the slots have about half of the bytes.
  const shares = left.map(({ parent, copiedBytes }) =>
    Math.min(1, (2 * copiedBytes) / (store.shards[parent]?.report.bytes || 1)),
  );
  const done = shares.reduce((sum, share) => sum + share, children.length - left.length);
  return { share: done / children.length, text: `${countText(left.length, 'split')} left; ${splitText(shown)}` };
}
