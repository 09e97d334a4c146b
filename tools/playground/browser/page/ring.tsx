import type { JSX } from 'preact';
import type { RingBoard } from '../../src/model/scene';
import { fill } from '../../src/text/types';
import { useWords } from './context';

const ARC_RADIUS = 76;
const LABEL_RADIUS = 90;
/** Radii of the shards' dots. Neighbours alternate between them, so that close dots stay apart. */
const SHARD_RADII = [66, 59, 52];
/** Maximum number of virtual nodes for which the ring draws individual markers. */
const MARKED_POINTS_MAX = 48;

interface Props {
  readonly board: RingBoard;
}

/** Part of the ring that belongs to one virtual node. It ends at that virtual node. */
interface Arc {
  readonly node: string;
  readonly start: number;
  readonly end: number;
}

export function Ring({ board }: Props): JSX.Element {
  const { labels } = useWords();
  const { nodes, points, shards, movedByModulo } = board;
  const arcs = arcsOf(board);
  const clockwise = shards.map((shard, index) => ({ ...shard, index })).sort((a, b) => a.position - b.position);
  return (
    <svg
      class="ring"
      viewBox="-100 -100 200 200"
      role="img"
      aria-label={fill(labels.ring, { nodes: nodes.length, shards: shards.length })}
    >
      {nodes.map((node) => (
        <path
          key={node}
          class={`arc owner-${node}`}
          d={arcs.flatMap((arc) => (arc.node === node ? pathOf(arc) : [])).join('')}
        />
      ))}
      {points.length <= MARKED_POINTS_MAX &&
        points.map(({ position, node }) => {
          const [[x1, y1], [x2, y2], [x, y]] = [
            at(position, ARC_RADIUS - 4),
            at(position, LABEL_RADIUS - 6),
            at(position, LABEL_RADIUS),
          ];
          return (
            <g key={position} class={`point owner-${node}`}>
              <line {...{ x1, y1, x2, y2 }} />
              {points.length === nodes.length && <text {...{ x, y }}>{node}</text>}
            </g>
          );
        })}
      {clockwise.map(({ position, node, moved, index }, rank) => {
        const [cx, cy] = at(position, SHARD_RADII[rank % SHARD_RADII.length] ?? 0);
        return (
          <g key={index} class={`shard owner-${node}`}>
            <circle {...{ cx, cy }} r={1.9} />
            {moved && <circle class="halo" {...{ cx, cy }} r={3.4} />}
          </g>
        );
      })}
      {movedByModulo === undefined ? (
        <text class="caption">{labels.clockwise}</text>
      ) : (
        <>
          <text class="figure" y={-12}>
            {shards.filter(({ moved }) => moved).length}
          </text>
          <text class="caption" y={3}>
            {labels.moved}
          </text>
          <text class="caption" y={16}>
            {fill(labels.movedByModulo, { count: movedByModulo })}
          </text>
        </>
      )}
    </svg>
  );
}

/** Table of each node's part of the ring. */
export function RingShares({ board }: Props): JSX.Element {
  const { labels } = useWords();
  const arcs = arcsOf(board);
  return (
    <div class="board wide shares">
      <table>
        <thead>
          <tr>
            <th scope="col">{labels.node}</th>
            <th scope="col">{labels.shards}</th>
            <th scope="col">{labels.ringShare}</th>
          </tr>
        </thead>
        <tbody>
          {board.nodes.toSorted().map((node) => {
            const percent = 100 * arcs.reduce((sum, arc) => sum + (arc.node === node ? arc.end - arc.start : 0), 0);
            return (
              <tr key={node} class={`owner-${node}`}>
                <th scope="row">{node}</th>
                <td>{board.shards.filter((shard) => shard.node === node).length}</td>
                <td>
                  <span class="bar" style={{ width: `${0.8 * percent}%` }} /> {Math.round(percent)}%
                </td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </div>
  );
}

function arcsOf({ points }: RingBoard): Arc[] {
  const lastBeforeZero = (points.at(-1)?.position ?? 0) - 1;
  return points.map(({ node, position }, index) => ({
    node,
    start: points[index - 1]?.position ?? lastBeforeZero,
    end: position,
  }));
}

function pathOf({ start, end }: Arc): string {
  const isLarge = Number(end - start > 0.5);
  return `M${at(start, ARC_RADIUS).join()}A${ARC_RADIUS},${ARC_RADIUS} 0 ${isLarge} 1 ${at(end, ARC_RADIUS).join()}`;
}

/** Returns the coordinates of a position on a circle. Position 0 is at the top. */
function at(position: number, radius: number): [number, number] {
  const angle = 2 * Math.PI * position;
  return [radius * Math.sin(angle), -radius * Math.cos(angle)];
}
