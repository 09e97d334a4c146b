import { Ring, tokenOfShard, VNODES_PER_WEIGHT } from '@synod/consistent-hashing';
import { invariant } from '@synod/invariant';
import { PlayWorld } from '../engine/play-world';
import type { Stage } from '../engine/stage';
import type { Traffic } from '../engine/wire';
import type { RingBoard } from '../model/scene';
import type { Command } from '../model/script';

const NAMES = ['A', 'B', 'C', 'D', 'E', 'F'];
const NODES_MIN = 2;
/** Choices for the number of virtual nodes of each node. The last one is the number in production. */
const POINTS = [1, 8, 32, VNODES_PER_WEIGHT];
const SHARDS = 64;
const TOKEN_COUNT = 2 ** 32;

/** The production hash ring with 64 shards, and one owner for each shard. The seed changes all positions. */
export class RingStage implements Stage {
  readonly world: PlayWorld;
  readonly checks = ['moves-only-what-must'];
  readonly traffic: Traffic = { hopMs: 80, sight: () => undefined };
  private nodes = NAMES.slice(0, 4);
  /** Index in `POINTS`. */
  private level = 0;
  private readonly tokens: readonly number[];
  private board: RingBoard;

  constructor(private readonly seed: number) {
    this.world = new PlayWorld(seed);
    this.tokens = Array.from({ length: SHARDS }, (_, shard) => tokenOfShard(seed * SHARDS + shard));
    this.board = this.draw(undefined);
  }

  prepare(): Promise<void> {
    return Promise.resolve();
  }

  view(): ReturnType<Stage['view']> {
    const commands: Command[] = [];
    const newcomer = NAMES.find((name) => !this.nodes.includes(name));
    if (newcomer !== undefined) commands.push({ verb: 'join', target: newcomer });
    if (this.nodes.length > NODES_MIN) for (const target of this.nodes) commands.push({ verb: 'leave', target });
    if (this.level < POINTS.length - 1) commands.push({ verb: 'more-points' });
    if (this.level > 0) commands.push({ verb: 'fewer-points' });
    return { nodes: [], boards: [this.board], commands };
  }

  perform({ verb, target = '' }: Command): void {
    if (verb === 'join' || verb === 'leave') return this.changeNodes(verb, target);
    this.level += verb === 'more-points' ? 1 : -1;
    this.board = this.draw(undefined);
    this.world.note({ topic: 'ring-points', args: { count: POINTS[this.level] ?? 1 } });
  }

  private changeNodes(verb: 'join' | 'leave', node: string): void {
    const before = this.board;
    this.nodes = verb === 'join' ? [...this.nodes, node] : this.nodes.filter((name) => name !== node);
    const byModulo = (nodes: readonly string[], token: number): string | undefined => nodes[token % nodes.length];
    const movedByModulo = this.tokens.filter(
      (token) => byModulo(before.nodes, token) !== byModulo(this.nodes, token),
    ).length;
    this.board = { ...this.draw(before), movedByModulo };
    const moves = this.board.shards.flatMap(({ node: to, moved }, shard) =>
      moved ? [[before.shards[shard]?.node, to]] : [],
    );
    invariant(
      moves.every((ends) => ends.includes(node)),
      'moves-only-what-must',
    );
    this.world.note({ topic: `ring-${verb}`, args: { node, count: moves.length } });
  }

  /** @param before earlier ring, against which moved shards are marked */
  private draw(before: RingBoard | undefined): RingBoard {
    const weight = (POINTS[this.level] ?? 1) / VNODES_PER_WEIGHT;
    const ring = new Ring(this.nodes.map((name) => ({ id: `${name}/${this.seed}`, weight })));
    const nameOf = (id = ''): string => id.charAt(0);
    const shards = this.tokens.map((token, shard) => {
      const [owner] = ring.walk(token);
      const node = nameOf(owner?.id);
      return {
        position: token / TOKEN_COUNT,
        node,
        moved: before !== undefined && before.shards[shard]?.node !== node,
      };
    });
    const points = ring.vnodes.map(({ token, node }) => ({ position: token / TOKEN_COUNT, node: nameOf(node.id) }));
    return { kind: 'ring', nodes: this.nodes, points, shards };
  }
}
