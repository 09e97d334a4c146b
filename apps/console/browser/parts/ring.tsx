import type { ClusterView, ShardView } from '../../src/api';
import { useWords } from '../context';
import { bytesText } from '../format';
import { Table } from './table';
import { silentStorage } from './verdict';

/** Radii between which the tracks lie. The picture reaches from -100 to 100. */
const RADIUS = { outer: 88, inner: 38 };
const TRACK_WIDTH_MAX = 15;
/** Gap between two cells. It shrinks with the cells, which it would otherwise cover. */
const GAP_MAX = 1.2;
/** Share of the circle that stays open at the top, for the numbers of the tracks. */
const OPENING = 0.05;
/** Number of shards up to which each shard has its number on the rim. */
const NUMBERED_MAX = 32;

const KINDS = ['leader', 'follower', 'learner'] as const;

/** Draws the hash ring. Each shard is a sector, each storage node is a track, and each replica is a cell. */
export function Ring({ cluster }: { cluster: ClusterView }) {
  const words = useWords().ring;
  const { shards } = cluster;
  if (shards.length === 0) return <p class="empty">{words.empty}</p>;
  const silent = silentStorage(cluster);
  const ids = cluster.nodes.filter(({ role }) => role === 'storage-shard').map(({ id }) => id);
  const width = Math.min(TRACK_WIDTH_MAX, (RADIUS.outer - RADIUS.inner) / ids.length);
  const gap = Math.min(GAP_MAX, width / 5, (GAP_MAX * NUMBERED_MAX) / shards.length);
  const turnOf = (shard: number): number => OPENING / 2 + ((1 - OPENING) * shard) / shards.length;
  const cells = (id: string, track: number, kind: string | undefined): string => {
    const outer = RADIUS.outer - track * width;
    const cell = (shard: number): string => sector(turnOf(shard), turnOf(shard + 1), outer - width, outer);
    return shards.map((shard, index) => (kindOf(shard, id) === kind ? cell(index) : '')).join('');
  };
  const held = (id: string): ShardView[] => shards.filter((shard) => kindOf(shard, id) !== undefined);
  return (
    <>
      <svg class="ring" stroke-width={gap} viewBox="-100 -100 200 200" role="img" aria-label={words.picture}>
        {ids.map((id, track) => (
          <g key={id} class={silent.has(id) ? 'silent' : undefined}>
            <title>{id}</title>
            {[undefined, ...KINDS].map((kind) => (
              <path class={kind ?? 'none'} d={cells(id, track, kind)} />
            ))}
            {width > 5 && <text y={width * (track + 0.5) - RADIUS.outer}>{track + 1}</text>}
          </g>
        ))}
        {shards.length <= NUMBERED_MAX &&
          shards.map((_, shard) => {
            const [x, y] = point(turnOf(shard + 0.5), RADIUS.outer + 6);
            return (
              <text x={x} y={y}>
                {shard}
              </text>
            );
          })}
        <text class="count" y="-4">
          {shards.length}
        </text>
        <text y="12">{words.shards}</text>
      </svg>
      <p class="legend">
        {[...KINDS, 'silent' as const].map((kind) => (
          <span>
            <i class={`swatch ${kind}`} />
            {words.kinds[kind]}
          </span>
        ))}
      </p>
      <Table
        rows={ids}
        nameOf={(id) => id}
        empty=""
        columns={[
          [words.track, (id) => `${ids.indexOf(id) + 1} · ${id}`],
          [words.leads, (id) => (silent.has(id) ? 0 : shards.filter(({ leader }) => leader === id).length), 'number'],
          [words.replicas, (id) => held(id).length, 'number'],
          [words.data, (id) => bytesText(held(id).reduce((sum, { bytes }) => sum + bytes, 0)), 'number wide'],
        ]}
      />
    </>
  );
}

function kindOf({ leader, voters, learners }: ShardView, id: string): (typeof KINDS)[number] | undefined {
  if (voters.includes(id)) return leader === id ? 'leader' : 'follower';
  return learners.includes(id) ? 'learner' : undefined;
}

/** Returns the coordinates of a point on a circle. `turn` is the angle as a fraction of a full circle, clockwise from the top. */
function point(turn: number, radius: number): [x: string, y: string] {
  const angle = 2 * Math.PI * turn;
  return [(radius * Math.sin(angle)).toFixed(2), (-radius * Math.cos(angle)).toFixed(2)];
}

function sector(from: number, to: number, inner: number, outer: number): string {
  const large = Number(to - from > 0.5);
  const at = (turn: number, radius: number): string => point(turn, radius).join();
  return `M${at(from, outer)}A${outer},${outer} 0 ${large} 1 ${at(to, outer)}L${at(to, inner)}A${inner},${inner} 0 ${large} 0 ${at(from, inner)}Z`;
}
