import type { Cancel, Clock, Timers } from '../time/clock';
import type { Log } from '../telemetry/log';
import { parseOrigin } from '../network/origin';

/** Message of the line that a node logs when it begins to refuse requests. Its fields are `request` and `client`, and `user` and `application` if they are known. */
export const OVERLOAD_BEGINS = 'overloaded: shedding requests';
/** Message of the line after the last refusal. It has the further fields `refused` and `durationMs`. */
export const OVERLOAD_ENDS = 'the overload has ended';

/** Time for which refusals are counted before the first line. The very first one may have hit a client that is not the cause. */
const SAMPLE_US = 250_000;
/** Time without a refusal after which an overload is over. */
const QUIET_US = 5_000_000;
/** Maximum number of pairs of request and client that are counted. */
const CAUSES_MAX = 1_024;
/** Size from which an episode of refusals is an overload, by either measure. */
const OVERLOAD_MIN: Refusals = { refused: 100, durationMs: 5_000 };

/** Size of an episode of refusals. */
interface Refusals {
  readonly refused: number;
  /** Time from the first refusal to the last. */
  readonly durationMs: number;
}

/**
 * Tells an overload from a stall. A node that is short of processor time for a moment, as when a whole cluster starts on one machine,
 * refuses the few requests that waited meanwhile. No client is to blame for those.
 */
export function amountsToOverload({ refused, durationMs }: Refusals): boolean {
  return refused >= OVERLOAD_MIN.refused || durationMs >= OVERLOAD_MIN.durationMs;
}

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

/** Record of the requests that a node has refused as `overloaded`. Logs one line when refusals begin, and one when they end. */
export class Shedding {
  /** Number of refusals since the start, by the name of the request. */
  readonly totals = new Map<string, number>();
  private episode: Episode | undefined;
  private cancelTimer: Cancel | undefined;
  private isBlocked = (): boolean => false;

  constructor(private readonly ports: { readonly clock: Clock; readonly timers: Timers; readonly log: Log }) {}

  get isOverloaded(): boolean {
    return this.episode !== undefined && amountsToOverload(sizeOf(this.episode));
  }

  /** Sets the test for a node that can finish no request. Waiting requests soon fill such a node, so its refusals are no overload. */
  excuseWhile(isBlocked: () => boolean): void {
    this.isBlocked = isBlocked;
  }

  /** @param request fixed name such as `Storage/list`, used as a metric label */
  note(request: string, client: string, origin = ''): void {
    this.totals.set(request, (this.totals.get(request) ?? 0) + 1);
    if (this.isBlocked()) return;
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
      this.ports.log.warn(OVERLOAD_BEGINS, { ...mainCauseOf(episode) });
      this.endWhenQuiet(episode);
    });
    return episode;
  }

  private endWhenQuiet(episode: Episode): void {
    const { clock, timers, log } = this.ports;
    const leftUs = episode.lastUs + QUIET_US - clock.monotonicUs();
    if (leftUs > 0) {
      this.cancelTimer = timers.after(leftUs, () => this.endWhenQuiet(episode));
      return;
    }
    log.info(OVERLOAD_ENDS, { ...mainCauseOf(episode), ...sizeOf(episode) });
    this.episode = undefined;
  }
}

function sizeOf({ refused, sinceUs, lastUs }: Episode): Refusals {
  return { refused, durationMs: Math.round((lastUs - sinceUs) / 1_000) };
}

/** Returns the request and client with the most refusals. */
function mainCauseOf({ causes, users }: Episode): Cause {
  const { cause } = [...causes.values()].reduce((a, b) => (b.count > a.count ? b : a));
  const user = cause.user ?? users.get(cause.client);
  return user === undefined ? cause : { ...cause, user };
}

function causeOf(request: string, client: string, origin: string): Cause {
  const { user, application } = parseOrigin(origin);
  return { request, client, ...(user !== '' && { user }), ...(application !== '' && { application }) };
}
