import type { Cancel, Clock, Timers } from '../time/clock';
import type { Log } from '../telemetry/log';
import { parseOrigin } from '../network/origin';

/** Message of the line that a node logs when an overload begins. Its fields are `request` and `client`, and `user` and `application` if they are known. */
export const OVERLOAD_BEGINS = 'overloaded: shedding requests';
/** Message of the line at the end of an overload. It has the further fields `refused` and `durationMs`. */
export const OVERLOAD_ENDS = 'the overload has ended';

/** Time for which refusals are counted before the first line. The very first one may have hit a client that is not the cause. */
const SAMPLE_US = 250_000;
/** Time without a refusal after which an overload is over. */
const QUIET_US = 5_000_000;
/** Maximum number of pairs of request and client that are counted. */
const CAUSES_MAX = 1_024;

interface Cause {
  readonly request: string;
  readonly client: string;
  readonly user?: string;
  readonly application?: string;
}

interface Episode {
  readonly sinceUs: number;
  lastUs: number;
  refused: number;
  readonly causes: Map<string, { readonly cause: Cause; count: number }>;
  /** Users by the address of their connection. */
  readonly users: Map<string, string>;
}

/** Record of the requests that a node has refused as `overloaded`. Logs one line when an overload begins, and one when it ends. */
export class Shedding {
  /** Number of refusals since the start, by the name of the request. */
  readonly totals = new Map<string, number>();
  private episode: Episode | undefined;
  private cancelTimer: Cancel | undefined;

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log }) {}

  /** Request and client with the most refusals in the present overload; undefined if there is no overload. */
  get cause(): Cause | undefined {
    if (this.episode === undefined) return undefined;
    const { cause } = [...this.episode.causes.values()].reduce((a, b) => (b.count > a.count ? b : a));
    const user = cause.user ?? this.episode.users.get(cause.client);
    return user === undefined ? cause : { ...cause, user };
  }

  /** @param request fixed name such as `Storage/list`, used as a metric label */
  note(request: string, client: string, origin = ''): void {
    this.totals.set(request, (this.totals.get(request) ?? 0) + 1);
    const nowUs = this.ports.clock.monotonicUs();
    const episode = (this.episode ??= this.begin(nowUs));
    episode.lastUs = nowUs;
    episode.refused++;
    const name = `${request} ${client} ${origin.split('\n', 1)[0]}`;
    const known = episode.causes.get(name);
    if (known !== undefined) known.count++;
    else if (episode.causes.size < CAUSES_MAX)
      episode.causes.set(name, { cause: causeOf(request, client, origin), count: 1 });
  }

  /** Notes the user of a call that was served. A refused call of the same connection may never get as far as its credentials. */
  identify(client: string, user: string): void {
    if (this.episode !== undefined && this.episode.users.size < CAUSES_MAX) this.episode.users.set(client, user);
  }

  stop(): void {
    this.cancelTimer?.();
  }

  private begin(nowUs: number): Episode {
    const episode: Episode = { sinceUs: nowUs, lastUs: nowUs, refused: 0, causes: new Map(), users: new Map() };
    this.cancelTimer = this.ports.timers.after(SAMPLE_US, () => {
      this.ports.log.warn(OVERLOAD_BEGINS, { ...this.cause });
      this.endWhenQuiet(episode);
    });
    return episode;
  }

  private endWhenQuiet(episode: Episode): void {
    const { clock, timers, log } = this.ports;
    const { sinceUs, lastUs, refused } = episode;
    const leftUs = lastUs + QUIET_US - clock.monotonicUs();
    if (leftUs > 0) {
      this.cancelTimer = timers.after(leftUs, () => this.endWhenQuiet(episode));
      return;
    }
    log.info(OVERLOAD_ENDS, { ...this.cause, refused, durationMs: Math.round((lastUs - sinceUs) / 1_000) });
    this.episode = undefined;
  }
}

function causeOf(request: string, client: string, origin: string): Cause {
  const { user, application } = parseOrigin(origin);
  return { request, client, ...(user !== '' && { user }), ...(application !== '' && { application }) };
}
