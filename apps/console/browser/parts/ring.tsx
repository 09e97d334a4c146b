import { useMemo } from 'preact/hooks';
import { Ring as HashRing, TOKEN_COUNT, tokenOfShard } from '@synod/consistent-hashing';
import type { ClusterView, ShardView } from '../../src/api';
import { hasLeader, silentStorage, stateOfShard } from '../../src/shard-state';
import { useWords } from '../context';
import { bytesText } from '../format';
import { Table } from './table';

/** Radius of the nodes' arcs. The picture reaches from -100 to 100. */
const ARC_RADIUS = 92;
/** Radii of the shards' dots. Neighbours alternate between them, so that close dots stay apart. */
const SHARD_RADII = [78, 64, 50];
/** Number of points at which the picture asks the ring for its next node. A screen cannot show shorter arcs. */
const STEPS = 1_440;
/** Number of shards up to which each dot is large enough for its number. */
const NUMBERED_MAX = 40;
/** Hues of the nodes. Red is left out, because it marks a failure. */
const HUES = [258, 70, 158, 315, 210, 115];

/**
 * Draws the ring by which the planner places shards, computed by the planner's own code. Each arc ends at a virtual node, and has the colour of
 * its node. Each dot is a shard at its position, in the colour of its leader.
 */
export function Ring({ cluster, chosen }: { cluster: ClusterView; chosen?: number | undefined }) {
  const {
    ring: words,
    shards: { states },
  } = useWords();
  const { shards, moves, ring } = cluster;
  const arcs = useMemo(() => arcsOf(ring), [JSON.stringify(ring)]);
  const dots = useMemo(() => dotsOf(shards.length), [shards.length]);
  if (shards.length === 0) return <p class="empty">{words.empty}</p>;
  const silent = silentStorage(cluster);
  const moving = new Set(moves.map(({ shard }) => shard));
  const isNumbered = shards.length <= NUMBERED_MAX;
  const size = isNumbered ? 5.5 : Math.max(1, 30 / Math.sqrt(shards.length));
  const ids = storageIds(cluster);
  const held = (id: string): ShardView[] =>
    shards.filter(({ voters, learners }) => voters.includes(id) || learners.includes(id));
  const led = (id: string): ShardView[] =>
    shards.filter((shard) => shard.leader === id && hasLeader(stateOfShard(shard, silent)));
  const found = dots.find(({ shard }) => shard === chosen);
  return (
    <>
      <svg class="ring" viewBox="-100 -100 200 200" role="img" aria-label={words.picture}>
        {[...arcs].map(([id, path]) => (
          <path key={id} class={silent.has(id) ? 'arcs silent' : 'arcs'} style={{ color: colourOf(ids, id) }} d={path}>
            <title>{id}</title>
          </path>
        ))}
        {found && <path class="pointer" d={`M${point(found.turn, 28).join()}L${point(found.turn, 100).join()}`} />}
        {dots.map(({ shard, turn, radius }) => {
          const view = shards[shard] as ShardView;
          const state = stateOfShard(view, silent);
          const replicas = view.voters.join(', ');
          const [x, y] = point(turn, radius);
          const mark = state === 'leaderless' ? 'silent' : moving.has(shard) ? 'moving' : undefined;
          return (
            <g
              key={shard}
              class={`shard ${state}`}
              data-shard={shard}
              style={hasLeader(state) ? { color: colourOf(ids, view.leader) } : undefined}
              transform={`translate(${x} ${y})`}
            >
              <title>
                {hasLeader(state)
                  ? words.shard(shard, replicas, view.leader)
                  : words.stopped(shard, replicas, states[state])}
              </title>
              {mark && <circle class={`halo ${mark}`} r={1.3 * size} />}
              <circle r={size} />
              {isNumbered && <text>{shard}</text>}
            </g>
          );
        })}
        <text class="count" y="-4">
          {found?.shard ?? shards.length}
        </text>
        <text y="12">{found ? words.found : words.shards}</text>
      </svg>
      <p class="legend">
        <span>{words.legend}</span>
        {(['moving', 'silent'] as const).map((mark) => (
          <span>
            <i class={`swatch halo ${mark}`} />
            {words.marks[mark]}
          </span>
        ))}
        <span>
          <i class="swatch unavailable" />
          {states.unavailable}
        </span>
      </p>
      <Table
        rows={ids}
        nameOf={(id) => id}
        empty=""
        columns={[
          [words.node, (id) => <RingNode cluster={cluster} id={id} />],
          [words.leads, (id) => led(id).length, 'number'],
          [words.replicas, (id) => held(id).length, 'number'],
          [words.data, (id) => bytesText(held(id).reduce((sum, { bytes }) => sum + bytes, 0)), 'number wide'],
        ]}
      />
    </>
  );
}

/** Shows the id of a storage node, with its colour on the ring. */
export function RingNode({ cluster, id }: { cluster: ClusterView; id: string }) {
  const { health } = useWords();
  return (
    <>
      <i class="dot" style={{ color: colourOf(storageIds(cluster), id) }} />
      {id}
      {silentStorage(cluster).has(id) && (
        <>
          {' '}
          <b class="tag silent">{health.silent}</b>
        </>
      )}
    </>
  );
}

function storageIds({ nodes }: ClusterView): string[] {
  return nodes.filter(({ role }) => role === 'storage-shard').map(({ id }) => id);
}

function colourOf(ids: readonly string[], id: string): string {
  const hue = HUES[ids.indexOf(id) % HUES.length];
  return hue === undefined ? 'gray' : `oklch(0.55 0.13 ${hue})`;
}

/** Returns the path of each node: the parts of the ring from which that node comes next. */
function arcsOf(nodes: ClusterView['ring']): Map<string, string> {
  const ring = new HashRing(nodes);
  const paths = new Map<string, string>();
  let previous: string | undefined;
  for (let step = 0; step < STEPS; step++) {
    const [next] = ring.walk(((step + 0.5) / STEPS) * TOKEN_COUNT);
    if (next === undefined) break;
    const start = next.id === previous ? '' : `M${point(step / STEPS, ARC_RADIUS).join()}`;
    paths.set(next.id, `${paths.get(next.id) ?? ''}${start}L${point((step + 1) / STEPS, ARC_RADIUS).join()}`);
    previous = next.id;
  }
  return paths;
}

function dotsOf(count: number): { shard: number; turn: number; radius: number }[] {
  return Array.from({ length: count }, (_, shard) => ({ shard, turn: tokenOfShard(shard) / TOKEN_COUNT }))
    .sort((a, b) => a.turn - b.turn)
    .map((dot, rank) => ({ ...dot, radius: SHARD_RADII[rank % SHARD_RADII.length] as number }));
}

/** Returns the coordinates of a point on a circle. `turn` is the angle as a fraction of a full circle, clockwise from the top. */
function point(turn: number, radius: number): [x: string, y: string] {
  const angle = 2 * Math.PI * turn;
  return [(radius * Math.sin(angle)).toFixed(2), (-radius * Math.cos(angle)).toFixed(2)];
}
