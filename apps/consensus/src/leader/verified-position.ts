import { RESERVED_PREFIX } from '@synod/metadata';
import type { Instance } from '@synod/paxos';
import { type StoreReader, SynodError } from '@synod/runtime';
import type { MemberCommands } from '../commands/member-commands';
import type { KeySpaces } from '../state/key-spaces';
import { putRequest } from '../state/requests';

const KEY = Buffer.concat([RESERVED_PREFIX, Buffer.from('members-verified')]);

/**
 * Log position from which a full corruption check has found all members equal. A member whose snapshot is older is no longer a copy.
 * The position is an ordinary internal key, so that new leaders know it.
 */
export class VerifiedPosition {
  constructor(
    private readonly keySpaces: KeySpaces,
    private readonly store: StoreReader,
    private readonly commands: Pick<MemberCommands, 'propose'>,
  ) {}

  /** Returns 0 if no check has verified a copy yet, or if the key lies in a damaged block. */
  read(): Instance {
    try {
      const keySpace = this.keySpaces.internal(this.store);
      const latest = keySpace.latest(this.store, KEY);
      return Number(latest && keySpace.version(this.store, latest.place)?.value.toString()) || 0;
    } catch (error) {
      if (error instanceof SynodError && error.kind === 'corrupt') return 0;
      throw error;
    }
  }

  /** Proposes a new position. If the proposal is lost, the next check repeats it. */
  write(instance: Instance): void {
    void this.commands.propose(putRequest(KEY, Buffer.from(String(instance))));
  }
}
