import { Command, Option } from 'commander';
import {
  type Coordination,
  outlineShards,
  remainingMoves,
  type SpannedState,
  splitsForNodes,
  type StoreState,
} from '@synod/metadata';
import { table } from '../format';
import { type EndpointOptions, withClient, withEndpoints } from '../session';
import { SYNOD } from '../terminal';
import { countText, sizeText } from '../units';
import { ADMIN, fetchStore, order, show, viewCommand, type ViewOptions } from './admin-api';
import { followStore, type Progress } from './follow';
import { haltOf, MoveProgress, summarizeMoves } from './move-progress';
import { splitsOf, splitText } from './splits/split-progress';

const HELP = `
A move is cancelled if its receiver stops, drains or runs full. A pause also delays splits. It
does not keep a busy node from handing over leaderships, because that copies no data.

Examples:
  synod moves --wait
  synod moves pause`;

export function movesCommand(): Command {
  const list = viewCommand('list', 'Show the unfinished moves, or follow them with --wait. This is the default.')
    .addOption(new Option('--wait', 'show progress until all moves are done').conflicts('json'))
    .action((options: ViewOptions & { wait?: boolean }) => (options.wait === true ? wait(options) : print(options)));
  const pauseMoves = withEndpoints(new Command('pause'))
    .description('Stop copying replicas, also for repairs.')
    .action(async (options: EndpointOptions) => {
      await withClient(options, ({ etcd }) => order(etcd, ADMIN.ChangeSettings, { paused: true }));
      process.stdout.write(`moves and repairs are paused until "${SYNOD} moves resume"\n`);
    });
  const resumeMoves = withEndpoints(new Command('resume'))
    .description('Continue after a pause.')
    .action(async (options: EndpointOptions) => {
      await withClient(options, ({ etcd }) => order(etcd, ADMIN.ChangeSettings, { paused: false }));
      process.stdout.write(`moves continue; follow them with "${SYNOD} moves --wait"\n`);
    });
  return new Command('moves')
    .description('Show, pause and resume the moves of replicas between nodes.')
    .addHelpText('after', HELP)
    .addCommand(list, { isDefault: true })
    .addCommand(pauseMoves)
    .addCommand(resumeMoves);
}

/**
 * Shows the progress of the replica moves until `isDone` returns true. By default, waits for all moves, and for the automatic splits
 * of hashed shards, which cause further moves. Returns the last state of the store.
 */
export function followMoves(
  coordination: Coordination,
  isDone?: (store: StoreState) => boolean,
): Promise<SpannedState> {
  const progress = new MoveProgress();
  return followStore(coordination, (store, nowMs) => {
    if (isDone !== undefined) return isDone(store) ? undefined : progress.observe(store, nowMs);
    return remainingMoves(store).length > 0 ? progress.observe(store, nowMs) : automaticSplits(store);
  });
}

function automaticSplits(store: SpannedState): Progress | undefined {
  if (store.settings.autoSplits !== true || store.settings.paused) return undefined;
  const outlines = outlineShards(store);
  const running = splitsOf(store).find(({ child }) => outlines[child]?.slots !== undefined);
  if (running !== undefined) return { share: 0, text: splitText(running) };
  const { length } = splitsForNodes(store, 1);
  return length === 0 ? undefined : { share: 0, text: `${countText(length, 'shard')} will split for the new nodes` };
}

async function wait(options: EndpointOptions): Promise<void> {
  process.stdout.write(movesText(await withClient(options, ({ etcd }) => followMoves(etcd))));
}

async function print(options: ViewOptions): Promise<void> {
  const store = await fetchStore(options);
  show(options, { paused: store.settings.paused, moves: summarizeMoves(store) }, movesText(store));
}

export function movesText(store: StoreState): string {
  const rows = summarizeMoves(store).map(({ shard, from = '-', to, phase, bytes, sentBytes }) => [
    String(shard),
    from,
    to ?? '-',
    phase,
    to === undefined ? '' : `${sizeText(sentBytes)} of ${sizeText(bytes)}`,
  ]);
  const { text } = new MoveProgress().observe(store, 0);
  if (rows.length > 0) return `${table([['shard', 'from', 'to', 'phase', 'copied'], ...rows])}\n${text}\n`;
  const halt = haltOf(store);
  return halt === undefined ? `${text}\n` : `${text}; new moves are ${halt}\n`;
}
