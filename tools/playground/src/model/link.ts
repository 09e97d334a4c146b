import {
  type Action,
  ACTIONS_MAX,
  BUGS,
  CHAPTER_IDS,
  emptyScript,
  RUN_MS_MAX,
  type Script,
  TICK_MS,
  tickOf,
  VERBS,
} from './script';

/** Moment in a run, as stored in a URL. */
export interface Bookmark {
  readonly script: Script;
  readonly atMs: number;
}

/** Part of a link that could not be used. */
export type LinkProblem = 'chapter' | 'seed' | 'bug' | 'actions' | 'time' | 'release';

const SEED_MAX = 999_999_999;

/**
 * Returns the URL fragment for a bookmark, for example `#chapter=majority&seed=1&at=500&do=0:next,400:crash:n2&release=…`.
 * @param release version of the simulated code; the same script may give a different run in another version
 */
export function formatLink({ script, atMs }: Bookmark, release: string): string {
  const { chapter, seed, bug } = script;
  const actions = script.actions
    .filter((action) => action.atMs < atMs)
    .map(({ atMs, verb, target }) => [atMs, verb, target].filter((part) => part !== undefined).join(':'));
  const fields = [`chapter=${chapter}`, `seed=${seed}`];
  if (bug !== undefined) fields.push(`bug=${bug}`);
  if (atMs > 0) fields.push(`at=${atMs}`);
  if (actions.length > 0) fields.push(`do=${actions.join(',')}`, `release=${release}`);
  return `#${fields.join('&')}`;
}

/** Reads the fragment of a link. Never throws: each invalid part is reported, and replaced by its default. */
export function parseLink(fragment: string, release: string): Bookmark & { readonly problems: LinkProblem[] } {
  const fields = new URLSearchParams(fragment.replace(/^#/, ''));
  const problems: LinkProblem[] = [];
  function read<T>(name: string, problem: LinkProblem, parse: (text: string) => T | undefined): T | undefined {
    const text = fields.get(name);
    const value = text === null ? undefined : parse(text);
    if (text !== null && value === undefined) problems.push(problem);
    return value;
  }

  const chapter = CHAPTER_IDS.find((id) => id === fields.get('chapter'));
  if (chapter === undefined)
    return { script: emptyScript('majority'), atMs: 0, problems: fields.size > 0 ? ['chapter'] : [] };
  const seed = read('seed', 'seed', parseSeed) ?? 1;
  const bug = read('bug', 'bug', (text) => BUGS.find((name) => name === text));
  const actions = read('do', 'actions', parseActions) ?? [];
  const atMs = read('at', 'time', parseTime) ?? 0;
  read('release', 'release', (text) => (text === release ? text : undefined));
  return { script: { chapter, seed, bug, actions }, atMs, problems };
}

/** Returns the seed that a text names, or undefined if the text is not a whole number of at most nine digits. */
export function parseSeed(text: string): number | undefined {
  return parseWhole(text.trim(), SEED_MAX);
}

function parseActions(text: string): Action[] | undefined {
  const actions: Action[] = [];
  for (const item of text.split(',')) {
    const [, time = '', name, target] = /^(\d+):([a-z-]+)(?::([\w~-]{1,40}))?$/.exec(item) ?? [];
    const [atMs, verb] = [parseTime(time), VERBS.find((known) => known === name)];
    if (atMs === undefined || verb === undefined || atMs < (actions.at(-1)?.atMs ?? -TICK_MS) + TICK_MS)
      return undefined;
    if (actions.push({ atMs, verb, ...(target !== undefined && { target }) }) > ACTIONS_MAX) return undefined;
  }
  return actions;
}

function parseTime(text: string): number | undefined {
  const ms = parseWhole(text, RUN_MS_MAX);
  return ms === undefined ? undefined : tickOf(ms);
}

function parseWhole(text: string, max: number): number | undefined {
  return /^\d+$/.test(text) && Number(text) <= max ? Number(text) : undefined;
}
