import type { Clock, Log, LogFields } from '@synod/runtime';
import { type Account, keyOf, type Labels } from './account';

/** Query or list that took longer than the threshold. accounts.proto explains the fields. */
export interface SlowQuery {
  readonly labels: Labels;
  readonly atMs: number;
  readonly durationMs: number;
  readonly cpuMs: number;
  readonly rowsExamined: number;
  readonly rowsReturned: number;
  readonly plan: string;
  readonly advice: string;
  readonly client: string;
  readonly outcome: string;
}

export const SLOW_QUERY = 'slow query';
export const REPEATED_CONFLICTS = 'repeated conflicts';

/** Numbers of lines in a minute. In an overload every query is slow, and the log must not add to it. */
const LINES_MAX = { ofAccount: 5, ofUser: 30, ofNode: 60 } as const;
const MINUTE_US = 60_000_000;
const KEPT_MAX = 200;

/** Writes slow queries and repeated conflicts to a node's log, at a limited rate. Keeps the newest queries for `synod top --slow`. */
export class SlowLog {
  private readonly kept: { readonly atUs: number; readonly query: SlowQuery }[] = [];
  /** Lines of the present minute. */
  private lines: { readonly topic: string; readonly user: string | null }[] = [];
  private minuteEndUs = -Infinity;

  constructor(private readonly ports: { readonly clock: Clock; readonly log: Log }) {}

  /** @param describe called only if the line is written, because advice is costly */
  noteQuery({ labels, key }: Account, describe: () => Omit<SlowQuery, 'labels' | 'atMs'>): void {
    if (!this.takeLine(key, labels.user, LINES_MAX.ofAccount)) return;
    const { clock, log } = this.ports;
    const facts = describe();
    log.info(SLOW_QUERY, withoutEmpty({ ...fieldsOf(labels), shape: labels.shape, ...facts }));
    this.kept.push({ atUs: clock.monotonicUs(), query: { labels, atMs: Math.round(clock.wallMs()), ...facts } });
    if (this.kept.length > KEPT_MAX) this.kept.shift();
  }

  /** Names the caller and the data of an account with many conflicts, once a minute. */
  noteConflicts({ labels }: Account, client: string): void {
    if (this.takeLine(keyOf({ ...labels, shape: REPEATED_CONFLICTS }), labels.user, 1))
      this.ports.log.info(REPEATED_CONFLICTS, withoutEmpty({ ...fieldsOf(labels), client }));
  }

  /** Returns the queries since a time, oldest first. @param user the only user to report; by default all */
  since(startUs: number, user?: string): SlowQuery[] {
    return this.kept
      .filter(({ atUs, query }) => atUs >= startUs && (user === undefined || query.labels.user === user))
      .map(({ query }) => query);
  }

  private takeLine(topic: string, user: string | null, topicLinesMax: number): boolean {
    const nowUs = this.ports.clock.monotonicUs();
    if (nowUs >= this.minuteEndUs) [this.lines, this.minuteEndUs] = [[], nowUs + MINUTE_US];
    const own = this.lines.filter((line) => line.user === user);
    const hasRoom =
      this.lines.length < LINES_MAX.ofNode &&
      own.length < LINES_MAX.ofUser &&
      own.filter((line) => line.topic === topic).length < topicLinesMax;
    if (hasRoom) this.lines.push({ topic, user });
    return hasRoom;
  }
}

function fieldsOf({ user, application, namespace, kind, name }: Labels): Record<string, string | null> {
  return { user, application, namespace, [kind === 'keys' || kind === null ? 'prefix' : kind]: name };
}

function withoutEmpty(fields: Record<string, string | number | null>): LogFields {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== '' && value !== null)) as LogFields;
}
