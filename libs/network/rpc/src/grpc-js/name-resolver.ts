import { isIP } from 'node:net';
import { type ChannelOptions, experimental, Metadata, status } from '@grpc/grpc-js';
import { type Address, parseAddress } from '../address';
import { hostNames } from '../host-names';
import { type Dials, DIALS_OPTION } from './dials';

const SCHEME = 'synod';
/** Minimum time between two resolutions. grpc-js asks for one after each failed connection, and connects again after each. */
const PAUSE_MS = 1_000;

/**
 * Returns the target under which grpc-js reaches `host:port`. The scheme is explicit, because grpc-js would read a host called `unix` or
 * `ipv6` as one.
 * @throws {SynodError} `invalid-argument` for a malformed address
 */
export function targetOf(address: string): string {
  parseAddress(address);
  experimental.registerResolver(SCHEME, NameResolver);
  return `${SCHEME}:${address}`;
}

/** Resolver for grpc-js that uses `hostNames`. The resolver of grpc-js makes its own lookup for each connection, and logs nothing. */
class NameResolver implements experimental.Resolver {
  private readonly address: Address;
  /** Resolution that is in progress, or whose pause has not ended. */
  private round: { again: boolean; pause?: NodeJS.Timeout } | undefined;

  constructor(
    target: experimental.GrpcUri,
    private readonly listener: experimental.ResolverListener,
    private readonly options: ChannelOptions,
  ) {
    this.address = parseAddress(target.path);
  }

  static getDefaultAuthority(target: experimental.GrpcUri): string {
    return target.path;
  }

  updateResolution(): void {
    if (this.round === undefined) void this.resolve();
    else this.round.again = true;
  }

  /** Ends the resolution. grpc-js also calls this method for an idle channel, and uses the resolver again later. */
  destroy(): void {
    clearTimeout(this.round?.pause);
    this.round = undefined;
  }

  private async resolve(): Promise<void> {
    const round: NonNullable<typeof this.round> = (this.round = { again: false });
    const { host, port } = this.address;
    const dials = this.options[DIALS_OPTION] as Dials;
    const isLiteral = isIP(host) !== 0;
    const resolved = isLiteral ? Promise.resolve([{ address: host }]) : hostNames.resolve(host);
    const result = await resolved.then(
      (found) =>
        experimental.statusOrFromValue(found.map(({ address }) => ({ addresses: [dials.addressOf(address, port)] }))),
      ({ message }: Error) =>
        experimental.statusOrFromError<experimental.Endpoint[]>({
          code: status.UNAVAILABLE,
          details: message,
          metadata: new Metadata(),
        }),
    );
    if (this.round !== round) return;
    // The addresses may be outdated while a lookup runs. A connection to an outdated address can hang for minutes without a failure.
    const lookup = hostNames.pending(host);
    round.again ||= !result.ok || lookup !== undefined;
    this.listener(result, {}, null, '');
    // An IP address never changes, so its round does not end.
    if (isLiteral) return;
    await lookup;
    if (this.round !== round) return;
    const next = (): void => {
      this.round = undefined;
      if (round.again) void this.resolve();
    };
    round.pause = setTimeout(next, lookup === undefined ? PAUSE_MS : 0).unref();
  }
}
