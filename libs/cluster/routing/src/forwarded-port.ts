import { type Reach, SynodError } from '@synod/runtime';

/** Names of the option, for messages. */
export const TUNNEL_OPTION = 'the tunnel (--tunnel, SYNOD_TUNNEL=1, or tunnel: true in connect)';

const SWITCH_VALUES = new Map([
  ['', false],
  ['0', false],
  ['false', false],
  ['1', true],
  ['true', true],
]);

/**
 * Reports whether a client uses the tunnel: as its option says, and otherwise as SYNOD_TUNNEL says.
 * @throws {SynodError} `invalid-argument` if the variable has another value than those of a switch
 */
export function tunnelWanted(option: boolean | undefined, environment: NodeJS.ProcessEnv): boolean {
  const text = environment['SYNOD_TUNNEL'] ?? '';
  const isWanted = option ?? SWITCH_VALUES.get(text.toLowerCase());
  if (isWanted !== undefined) return isWanted;
  throw new SynodError('invalid-argument', `SYNOD_TUNNEL must be 1 or 0, not ${JSON.stringify(text)}`);
}

/** Names the tunnel in the errors of a client that has never reached a node beyond its endpoints, as is the case behind a forwarded port. */
export class DirectReach implements Reach {
  private hasReachedNodes = false;

  constructor(private readonly endpoints: readonly string[]) {}

  answered(address: string): void {
    this.hasReachedNodes ||= !this.endpoints.includes(address);
  }

  failed(address: string, error: SynodError): SynodError {
    if (this.hasReachedNodes || this.endpoints.includes(address)) return error;
    if (error.kind !== 'unavailable' && error.kind !== 'outcome-unknown') {
      this.hasReachedNodes = true;
      return error;
    }
    const advice = `this client has reached no node but its endpoints; behind a forwarded port, use ${TUNNEL_OPTION}`;
    return new SynodError(error.kind, `${error.message}; ${advice}`, error.details);
  }
}
