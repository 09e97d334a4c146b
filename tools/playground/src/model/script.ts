/** Resolution of the playground's clock. The picture is recorded at this interval, and commands take effect at these times. */
export const TICK_MS = 10;
/** Length of the longest run, in virtual milliseconds. The limit bounds the memory of a recording and the time of a replay. */
export const RUN_MS_MAX = 300_000;
/** Time after which a step of a tour gives up its goal. */
export const STEP_MS_MAX = 30_000;
/** Maximum number of actions in a run. The limit keeps links short. */
export const ACTIONS_MAX = 200;

export const VERBS = [
  // The chapter's guided tour.
  'next',
  // Faults of a machine.
  'crash',
  'restart',
  'stop-disk',
  'start-disk',
  'slow-down',
  'speed-up',
  // Faults of a link.
  'cut',
  'heal',
  // Faults of a message.
  'lose',
  'delay',
  'repeat',
  // Work of clients and operators.
  'write',
  'transfer',
  'pay',
  'join',
  'leave',
  'split',
  'more-points',
  'fewer-points',
  'submit',
] as const;

export type Verb = (typeof VERBS)[number];

/** Instruction from the reader to the simulation. */
export interface Command {
  readonly verb: Verb;
  /** Name of a node, name of a link (see `linkName`), or number of a message. */
  readonly target?: string;
}

/** Command with the virtual time at which the reader gave it. */
export interface Action extends Command {
  readonly atMs: number;
}

/** Mutants of the simulator that the playground can plant. */
export const BUGS = [
  'vote-before-sync',
  'forget-a-promise',
  'carry-the-wrong-value',
  'minority-is-a-quorum',
  'commit-without-all-votes',
  'reduce-before-all-maps',
  'repeated-map-counted-twice',
] as const;

export type Bug = (typeof BUGS)[number];

/** Chapters of each part of the course, in reading order. */
export const PARTS = {
  consensus: ['majority', 'two-proposers', 'leader-dies', 'partition'],
  transactions: ['unanimity', 'plain-commit', 'synod-commit'],
  storage: ['ring', 'virtual-nodes', 'node-leaves', 'shard-splits'],
  computation: ['map-reduce', 'straggler', 'lost-worker'],
  sandbox: ['free'],
} as const;

export type Part = keyof typeof PARTS;
export type ChapterId = (typeof PARTS)[Part][number];

export const CHAPTER_IDS: readonly ChapterId[] = Object.values(PARTS).flat();

/** Complete input of a run. Equal scripts give equal runs, in Node and in the browser. */
export interface Script {
  readonly chapter: ChapterId;
  readonly seed: number;
  readonly bug: Bug | undefined;
  /** Actions in order of time, at most one for each tick. */
  readonly actions: readonly Action[];
}

/** Returns the script of a chapter in which the reader has done nothing yet. */
export function emptyScript(chapter: ChapterId, seed = 1, bug?: Bug): Script {
  return { chapter, seed, bug, actions: [] };
}

/** Adds a command to a script, and drops all actions from that time on. A reader who acts in the past therefore gets a new future. */
export function withCommand(script: Script, atMs: number, command: Command): Script {
  return { ...script, actions: [...script.actions.filter((action) => action.atMs < atMs), { ...command, atMs }] };
}

/** Rounds a time down to a tick. */
export function tickOf(ms: number): number {
  return Math.floor(ms / TICK_MS) * TICK_MS;
}

/** Returns the name of the link between two nodes. The order of the nodes does not matter. */
export function linkName(a: string, b: string): string {
  return [a, b].sort().join('~');
}

/** Returns the two nodes of a link. */
export function endsOf(link: string): [string, string] {
  const [a = '', b = ''] = link.split('~');
  return [a, b];
}
