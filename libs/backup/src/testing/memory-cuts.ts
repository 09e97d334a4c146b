import {
  type CoordinationChange,
  type CoordinationSource,
  type Cut,
  OlderLeader,
  type StampedChange,
} from '@synod/metadata';
import { SynodError } from '@synod/runtime';

/** Consensus leader in memory that has only users. Its snapshot is the JSON of their records. */
export class MemoryCuts implements CoordinationSource {
  /** Whether the leader runs release 0.5.0. */
  isOlder = false;
  private readonly log: StampedChange[] = [];
  private readonly users = new Map<string, CoordinationChange>();
  /** Numbers of the changes whose stamps, and whose contents, the leader no longer knows. */
  private readonly forgotten = { stamps: 0, contents: 0 };

  constructor(private readonly nextTs: () => Promise<bigint>) {}

  /** Adds or removes a user, and returns the stamp. */
  async toggle(name: string): Promise<bigint> {
    const ts = await this.nextTs();
    const user = { kind: 'user', name, roles: [] } as const;
    const wasThere = this.users.delete(name);
    if (!wasThere) this.users.set(name, user);
    this.log.push({ ts, change: wasThere ? { kind: 'removed', of: 'user', name } : user });
    return ts;
  }

  forget(what: 'stamps' | 'contents'): void {
    this.forgotten[what] = this.log.length;
  }

  withCut: CoordinationSource['withCut'] = async (use) => {
    const cut = this.cutAt(await this.now());
    return use({ ...cut, limits: [], pieces: [Buffer.from(JSON.stringify([...this.users.values()]))] });
  };

  changes: CoordinationSource['changes'] = async (after, untilTs) => {
    const nowTs = await this.now();
    if (after === undefined) return { cut: this.cutAt(nowTs), changes: [] };
    const known = Number(after.position.revision);
    if (known < this.forgotten.contents) throw new SynodError('expired', 'the history is compacted');
    if (known >= this.forgotten.stamps)
      return { cut: this.cutAt(untilTs), changes: this.log.slice(known).filter(({ ts }) => ts <= untilTs) };
    const all: CoordinationChange[] = [{ kind: 'leap', afterTs: String(after.ts) }, ...this.users.values()];
    return { cut: this.cutAt(nowTs), changes: all.map((change) => ({ ts: nowTs, change })) };
  };

  private now(): Promise<bigint> {
    return this.isOlder ? Promise.reject(new OlderLeader()) : this.nextTs();
  }

  private cutAt(ts: bigint): Cut {
    const revision = String(this.log.filter((change) => change.ts <= ts).length);
    return { ts, position: { revision, clusterRevision: '1', authRevision: '1', authEnabled: false } };
  }
}
