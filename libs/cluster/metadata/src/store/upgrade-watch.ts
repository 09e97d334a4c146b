import {
  type Cancel,
  type Log,
  OLDER_RELEASE_ADVICE,
  OLDEST_STORE_VERSION,
  type Random,
  SynodError,
  type Timers,
} from '@synod/runtime';
import { clusterKey, decodeIfValid, type NodeRegistration } from '../metadata';
import type { Coordination } from '../port';
import { RangeMirror } from '../range-mirror';
import { isRefused, NodeDirectory } from '../registry';
import { DEFAULT_SETTINGS, settingsCodec, settingsKey } from '../store-records';
import { readStoreState } from './store-state';

/** First store version whose engine cannot damage rows. A cluster that ran at an earlier one compares its replicas once. */
const FIRST_SOUND_VERSION = 4;
const RETRY_US = 500_000;

/** Consensus member in which an `UpgradeWatch` runs. */
export interface WatchingMember {
  /** Returns the node ids of the members that answer this one. */
  connectedMembers(): readonly string[];
  /** Called with the cluster's store version when it is known, and whenever it rises. */
  reached(storeVersion: number): void;
}

/**
 * Follows the store version in a consensus member. Raises a version below `OLDEST_STORE_VERSION`, under which this release does no work,
 * and reports the nodes that this release refuses. Every member does so, because the leader may run the previous release.
 * Invariant `raise-spares-running-nodes`: the version stays while a node runs that does not support `OLDEST_STORE_VERSION`. A node that is
 * down does not count. If it returns with such a release, it is refused.
 */
export class UpgradeWatch {
  private readonly cluster: RangeMirror;
  /** Names of the namespaces that have a fence, from the same copy of the settings. */
  fenced: readonly string[] = [];
  /** Cordoned node ids and hosts, from the same copy. */
  cordoned: readonly string[] | undefined;
  private readonly settings: RangeMirror;
  private readonly directory: NodeDirectory;
  private reportedVersion = 0;
  private reportedRefusal: string | undefined;
  private isAdmitted = false;
  private isRaising = false;
  private isStopped = false;
  private cancelRetry: Cancel = () => undefined;

  constructor(
    private readonly ports: {
      readonly coordination: Coordination;
      readonly timers: Timers;
      readonly random: Random;
      readonly log: Log;
    },
    private readonly member: WatchingMember,
  ) {
    this.cluster = new RangeMirror(ports, { key: clusterKey() });
    this.settings = new RangeMirror(ports, { key: settingsKey() });
    this.directory = new NodeDirectory(ports);
    for (const view of [this.cluster, this.settings, this.directory]) view.onChange(() => this.look());
  }

  /** Reason why this member is not ready: it has started beside older nodes. One that comes later does not stop a working cluster. */
  get obstacle(): string | undefined {
    return this.isAdmitted ? undefined : this.reportedRefusal;
  }

  /**
   * Refuses a command that older nodes would ignore or misread.
   * @throws {SynodError} `failed-precondition` while the store version waits to be raised
   */
  checkRaised(): void {
    if (!this.needsRaise) return;
    throw new SynodError('failed-precondition', this.reportedRefusal ?? 'the store version is being raised; try again');
  }

  stop(): void {
    this.isStopped = true;
    this.cancelRetry();
    for (const view of [this.cluster, this.settings, this.directory]) view.close();
  }

  /** Store version of the cluster; undefined if the cluster has no store, or if its settings are invalid or not read yet. */
  private get storeVersion(): number | undefined {
    if (!this.settings.ready || this.cluster.get(clusterKey()) === undefined) return undefined;
    const entry = this.settings.get(settingsKey());
    return (entry === undefined ? DEFAULT_SETTINGS : decodeIfValid(settingsCodec, entry))?.storeVersion;
  }

  private get needsRaise(): boolean {
    return (this.storeVersion ?? OLDEST_STORE_VERSION) < OLDEST_STORE_VERSION;
  }

  private look(): void {
    const settings = decodeIfValid(settingsCodec, this.settings.get(settingsKey()));
    this.fenced = settings?.fenced ?? [];
    this.cordoned = settings?.cordoned;
    if (this.isStopped || !this.cluster.ready || !this.settings.ready || !this.directory.ready) return;
    const { storeVersion = 0 } = this;
    const refused = this.directory.refusedNodes();
    this.reportRefusal(refused);
    if (storeVersion >= OLDEST_STORE_VERSION || (refused.length === 0 && this.hasHeardAll(this.directory.nodes())))
      this.isAdmitted = true;
    if (storeVersion > this.reportedVersion) {
      this.reportedVersion = storeVersion;
      this.member.reached(storeVersion);
    }
    if (this.needsRaise && refused.length === 0) void this.tryToRaise();
  }

  private reportRefusal(refused: readonly NodeRegistration[]): void {
    const names = refused.map(({ nodeId }) => nodeId).join(', ');
    const refusal =
      refused.length === 0
        ? undefined
        : `refusing ${names}: ${OLDER_RELEASE_ADVICE}. A node that has stopped stays registered for about 10 s`;
    if (refusal !== undefined && refusal !== this.reportedRefusal) this.ports.log.warn(refusal);
    this.reportedRefusal = refusal;
  }

  /** Reports whether every connected member has registered. After a start of all members, their releases are unknown until then. */
  private hasHeardAll(registrations: readonly NodeRegistration[]): boolean {
    const members = registrations.filter(({ service }) => service === 'consensus');
    return this.member.connectedMembers().every((id) => members.some(({ nodeId }) => nodeId === id));
  }

  private async tryToRaise(): Promise<void> {
    if (this.isRaising) return;
    this.isRaising = true;
    try {
      await this.raise();
    } catch (error) {
      if (!(error instanceof SynodError)) throw error;
      this.ports.log.debug('the store version could not be raised; trying again', { error: error.message });
    }
    this.isRaising = false;
    this.cancelRetry();
    if (!this.isStopped) this.cancelRetry = this.ports.timers.after(RETRY_US, () => this.look());
  }

  /** Decides on a linearizable read, because the caches may be stale. */
  private async raise(): Promise<void> {
    const state = await readStoreState(this.ports.coordination);
    const { settings, registrations } = state;
    if (settings.storeVersion >= OLDEST_STORE_VERSION) return;
    if (registrations.some(isRefused) || !this.hasHeardAll(registrations)) return;
    const mayBeDamaged = settings.storeVersion < FIRST_SOUND_VERSION;
    const raised = {
      ...settings,
      storeVersion: OLDEST_STORE_VERSION,
      ...(mayBeDamaged && { comparesAfterUpgrade: true }),
    };
    const key = settingsKey();
    const { succeeded } = await this.ports.coordination.transaction({
      compare: [{ key, target: 'mod-revision', equals: state.revisionOf(key) }],
      success: [{ kind: 'put', key, value: settingsCodec.encode(raised) }],
      failure: [],
    });
    if (succeeded)
      this.ports.log.info('raised the store version', { from: settings.storeVersion, to: raised.storeVersion });
  }
}
