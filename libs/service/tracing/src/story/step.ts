import type { SpanAttributes, SpanKind } from '@synod/runtime';

/** Length at which the text of an attribute is cut. */
const ATTRIBUTE_LENGTH_MAX = 200;
/** Length of the ids of all stories that one step belongs to. They travel with each request below the step, also in an HTTP/2 header. */
export const STORIES_LENGTH_MAX = 4_096;
/** First letter of the step ids of a client. A story may lack a client's steps, but a node's only after a loss. */
export const CLIENT_MARK = 'c';
export const NODE_MARK = 'n';

const CONTEXT = /^([\w-]{1,64}(?:,[\w-]{1,64})*)(?:@([cn][\da-f]{1,16}\.\d{1,15}))?$/;

/** Id of the step that has caused a step, by story. The id is empty for a call from outside. */
export type Parents = ReadonlyMap<string, string>;

/** Span as a part of a story. The work of a batch belongs to the stories of all its callers. */
export class Step {
  readonly attributes: Record<string, string> = {};
  /** Undefined while the step runs. */
  durationUs: number | undefined;
  failure: string | undefined;
  user: string | undefined;
  /** Whether the cause of the step lies outside this process. */
  isEntry = false;
  isLogged = false;

  constructor(
    readonly id: string,
    readonly parents: Parents,
    readonly name: string,
    readonly kind: SpanKind | undefined,
    readonly start: { readonly wallMs: number; readonly monotonicUs: number },
  ) {}

  get storyIds(): string[] {
    return [...this.parents.keys()];
  }

  /** Text that makes the steps of another process children of this step: `STORY,STORY@STEP`. */
  get context(): string {
    return `${this.storyIds.join()}@${this.id}`;
  }

  /** Adds attributes. The name of a job comes from a user, and must not drive the terminal of whoever reads the story. */
  set(attributes: SpanAttributes): void {
    for (const [name, value] of Object.entries(attributes)) {
      if (value === undefined) continue;
      const text = String(value);
      const cut = text.length > ATTRIBUTE_LENGTH_MAX ? `${text.slice(0, ATTRIBUTE_LENGTH_MAX)}…` : text;
      this.attributes[name] = cut.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, '\uFFFD');
    }
  }
}

/** Returns the parents that a context names. A trace id alone is a context too. Returns undefined for any other text. */
export function parentsIn(context: string): Parents | undefined {
  const [, stories, parent = ''] = CONTEXT.exec(context) ?? [];
  if (stories === undefined || stories.length > STORIES_LENGTH_MAX) return undefined;
  return new Map(stories.split(',').map((story) => [story, parent]));
}
