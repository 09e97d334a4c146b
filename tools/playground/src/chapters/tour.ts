import type { Board, Mark, Note, Outcome, Scene } from '../model/scene';
import type { Bug, Command, Verb } from '../model/script';
import type { Topic } from '../model/topics';

export type StageName =
  'paxos' | 'paxos-without-leader' | 'bank' | 'textbook-bank' | 'ring' | 'shards' | 'split' | 'word-count' | 'cluster';

/** Behaviour of a chapter. The chapter's text is in `../text`. */
export interface Chapter {
  readonly stage: StageName;
  /** Bugs that the reader can plant. If a chapter has a tour, the tour exposes each of them. */
  readonly bugs: readonly Bug[];
  readonly steps: readonly Step[];
}

/** Step of a guided tour: gives some commands, and then lets the simulation run until a goal is reached. */
export interface Step {
  readonly commands?: (scene: Scene) => readonly Command[];
  readonly goal: Goal;
  /** Topic whose source code the page shows beside the step. */
  readonly topic: Topic;
}

/** State of a run during a step. */
interface Progress {
  readonly scene: Scene;
  readonly nowMs: number;
  /** Events recorded since the step began. */
  readonly notes: readonly Note[];
  /** Time since the step began. */
  readonly elapsedMs: number;
}

export type Goal = (progress: Progress) => boolean;

/** Returns one command for each target. */
export function each(verb: Verb, ...targets: string[]): Command[] {
  return targets.map((target) => ({ verb, target }));
}

export function all(...goals: Goal[]): Goal {
  return (progress) => goals.every((goal) => goal(progress));
}

export function after(ms: number): Goal {
  return ({ elapsedMs }) => elapsedMs >= ms;
}

export function noted(topic: Topic, times = 1): Goal {
  return ({ notes }) => notes.filter((note) => note.topic === topic).length >= times;
}

/** Returns a goal that is reached when `count` messages of a topic are in flight, far enough from their senders to be legible. */
export function inFlight(topic: Topic, count = 1): Goal {
  return ({ scene, nowMs }) =>
    scene.flights.filter((flight) => flight.topic === topic && nowMs - flight.startMs >= 40).length >= count;
}

export const quiet: Goal = ({ scene }) => scene.flights.length === 0;

/** Returns a goal that is reached when the latest client request has one of the given outcomes. */
export function answered(...outcomes: Outcome[]): Goal {
  return ({ scene }) => outcomes.some((outcome) => outcome === board(scene, 'requests')?.requests.at(-1)?.outcome);
}

export function board<K extends Board['kind']>(scene: Scene, kind: K): Extract<Board, { kind: K }> | undefined {
  return scene.boards.find((candidate): candidate is Extract<Board, { kind: K }> => candidate.kind === kind);
}

/** Returns the names of the nodes that have the given status mark, such as `leader` or `down`. */
export function marked(scene: Scene, mark: Mark): string[] {
  return scene.nodes.filter(({ marks }) => marks.includes(mark)).map(({ id }) => id);
}
