import type { CSSProperties, JSX } from 'preact';
import { type Flight, type NodeView, type Point, type Scene, shareAt } from '../../src/model/scene';
import { linkName } from '../../src/model/script';
import type { Topic } from '../../src/model/topics';
import { fill } from '../../src/text/types';
import { classes, useUpdates, useWords } from './context';
import type { Playback } from './playback';

/** Node or message whose commands the page offers. */
export interface Selection {
  readonly kind: 'node' | 'message';
  readonly id: string;
}

interface Props {
  readonly playback: Playback;
  readonly scene: Scene;
  readonly selection: Selection | undefined;
  readonly select: (selection: Selection | undefined) => void;
}

/** Distance from a node's centre at which messages start and end, in percent of the diagram. */
const NODE_RADIUS = 11;
/** Distance of a message from its link, in percent of the diagram. The two directions use opposite sides. */
const LANE_OFFSET = 2.4;

const YES: readonly Topic[] = [
  'pre-vote-granted',
  'promise',
  'promise-with-votes',
  'accepted',
  'vote-yes',
  'plain-yes',
  'task-done',
];
const NO: readonly Topic[] = [
  ...([
    'pre-vote-refused',
    'nack',
    'vote-no',
    'anchor-abort',
    'record-aborted',
    'resolve-abort',
    'outcome-aborted',
  ] as const),
  ...(['plain-no', 'plain-abort', 'plain-aborted', 'fetch-failed', 'stop'] as const),
];

/** Nodes, links and messages. Nodes and messages are real buttons, so they keep their size on a phone and work with a keyboard. */
export function Diagram(props: Props): JSX.Element {
  const { scene, selection, select } = props;
  return (
    <div class={classes('diagram', scene.nodes.length > 6 && 'crowded')}>
      <Links {...props} />
      {scene.nodes.map((node) => {
        const selected = selection?.kind === 'node' && selection.id === node.id;
        return (
          <Node
            key={node.id}
            node={node}
            selected={selected}
            onClick={() => select(selected ? undefined : { kind: 'node', id: node.id })}
          />
        );
      })}
      <Messages {...props} />
    </div>
  );
}

function Node({ node, selected, onClick }: { node: NodeView; selected: boolean; onClick: () => void }): JSX.Element {
  const { marks } = useWords();
  return (
    <button class={classes('node', ...node.marks)} style={placed(node)} aria-pressed={selected} onClick={onClick}>
      <b>{node.id}</b> {node.detail !== '' && <span>{node.detail} </span>}
      {node.marks.map((mark) => (
        <i key={mark}>{marks[mark]} </i>
      ))}
    </button>
  );
}

/** Draws the links. A click cuts or heals one; the keyboard reaches the same commands through the nodes. */
function Links({ playback, scene: { nodes, cuts, flights }, selection }: Props): JSX.Element {
  const inUse = new Set(flights.map(({ from, to }) => linkName(from, to)));
  // Where clients take part, most pairs of nodes never talk. Only links that are cut, in use or at the selected node appear then.
  const showsAll = !nodes.some(({ id }) => id.startsWith('client'));
  const pairs = nodes.flatMap((a, index) => nodes.slice(index + 1).map((b) => [a, b] as const));
  return (
    <svg aria-hidden="true">
      {pairs.map(([a, b]) => {
        const target = linkName(a.id, b.id);
        const cut = cuts.includes(target);
        const near = selection?.kind === 'node' && [a.id, b.id].includes(selection.id);
        if (!showsAll && !cut && !near && !inUse.has(target)) return null;
        const ends = { x1: `${a.x}%`, y1: `${a.y}%`, x2: `${b.x}%`, y2: `${b.y}%` };
        return (
          <g
            key={target}
            class={classes('link', cut && 'cut')}
            onClick={() => playback.command({ verb: cut ? 'heal' : 'cut', target })}
          >
            <line class="grip" {...ends} />
            <line {...ends} />
          </g>
        );
      })}
    </svg>
  );
}

/** Draws the messages in flight. This is the only part of the page that is redrawn on every animation frame. */
function Messages({ playback, scene, selection, select }: Props): JSX.Element {
  useUpdates(playback, 'clock');
  const { labels } = useWords();
  const places = new Map<string, Point>(scene.nodes.map((node) => [node.id, node]));
  return (
    <>
      {scene.flights.map((flight) => {
        const { id, topic, label, lost } = flight;
        const [from, to] = [places.get(flight.from), places.get(flight.to)];
        if (from === undefined || to === undefined) return null;
        const choose = (): void => {
          playback.pause();
          select({ kind: 'message', id });
        };
        return (
          <button
            key={id}
            class={classes('message', YES.includes(topic) && 'yes', NO.includes(topic) && 'no', lost && 'lost')}
            style={placed(positionOf(flight, from, to, playback.clockMs))}
            aria-label={fill(labels.message, { label, from: flight.from, to: flight.to })}
            aria-pressed={selection?.kind === 'message' && selection.id === id}
            disabled={lost}
            // A moving message would have left the pointer before the click is complete.
            onPointerDown={choose}
            onClick={choose}
          >
            {label}
            <span class="arrow" style={{ rotate: `${Math.atan2(to.y - from.y, to.x - from.x)}rad` }} />
          </button>
        );
      })}
    </>
  );
}

function positionOf(flight: Flight, from: Point, to: Point, atMs: number): Point {
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy);
  const [covered, aside] = [NODE_RADIUS / length, LANE_OFFSET / length];
  const share = covered + (1 - 2 * covered) * shareAt(flight, atMs);
  return { x: from.x + dx * share - dy * aside, y: from.y + dy * share + dx * aside };
}

function placed({ x, y }: Point): CSSProperties {
  return { translate: `calc(${x.toFixed(2)}cqw - 50%) calc(${y.toFixed(2)}cqh - 50%)` };
}
