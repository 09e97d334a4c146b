import { DEFAULT_SHARDS, PLANNER_DEFAULTS, SHARDS_WANTED, zoneSetting } from '@synod/metadata';
import { parseEndpoint } from '@synod/rpc';
import { countSetting, dataDirSetting, fileSetting, NODE_ID, nodeIdSetting, switchSetting } from '@synod/service-kit';
import * as z from 'zod';
import type { InitialMember } from '../../membership/bootstrap';
import { etcd } from './schemas';

export const MEMBERS_MAX = 7;

/** Entry in `--initial-cluster`: a member and the scheme of its peer URL. */
export interface ListedMember extends InitialMember {
  readonly scheme: 'http' | 'https' | undefined;
}

const initialCluster = z
  .string({ error: 'must be members, name=http://host:port,…' })
  .transform((text, context): ListedMember[] => {
    const members = text.split(',').map((part) => readMember(part.trim()));
    const ids = members.map((member) => member?.nodeId);
    const wrong =
      members.includes(undefined) || new Set(ids).size < ids.length
        ? 'must be members, each once, name=host:port,… or name=http(s)://host:port,…'
        : members.length > MEMBERS_MAX
          ? `at most ${MEMBERS_MAX} members are possible`
          : new Set(members.map((member) => member?.scheme)).size > 1
            ? 'either all members use https, or none'
            : undefined;
    if (wrong === undefined) return members.filter((member) => member !== undefined);
    context.addIssue({ code: 'custom', message: wrong });
    return z.NEVER;
  })
  .optional()
  .describe('initial members with their peer addresses, name=http://host:port,…; default: this node alone');

function readMember(text: string): ListedMember | undefined {
  const at = text.indexOf('=');
  const nodeId = text.slice(0, at);
  if (at < 0 || !NODE_ID.test(nodeId)) return undefined;
  try {
    return { nodeId, ...parseEndpoint(text.slice(at + 1)) };
  } catch {
    return undefined;
  }
}

/** Name and folders of a member, and its part in the cluster. */
export const MEMBER_SETTINGS = {
  nodeId: etcd('name', nodeIdSetting().default('default').describe('name of this node; must stay the same')),
  dataDir: etcd('dataDir', dataDirSetting().optional().describe('data folder, for this node only; default: NAME.etcd')),
  walDir: etcd('walDir', fileSetting('folder of the write-ahead log, if it is not in --data-dir')),

  initialCluster: etcd('initialCluster', initialCluster),
  initialClusterState: etcd(
    'initialClusterState',
    z
      .enum(['new', 'existing'], { error: 'new or existing' })
      .default('new')
      .describe('new: bootstrap a cluster; existing: join a running one'),
  ),
  initialClusterToken: etcd(
    'initialClusterToken',
    z
      .string({ error: 'a word is wanted' })
      .regex(/^[\x21-\x7e]{1,128}$/, 'a word of 1 to 128 characters is wanted')
      .default('etcd-cluster')
      .describe('token of the cluster, the same on all initial members'),
  ),
  strictReconfigCheck: etcd(
    'strictReconfigCheck',
    switchSetting('reject membership changes that could lose the quorum', { default: true }),
  ),

  heartbeatInterval: etcd(
    'heartbeatInterval',
    countSetting('milliseconds between heartbeats while the leader is in doubt', {
      min: 10,
      max: 10_000,
      default: 100,
    }),
  ),
  electionTimeout: etcd(
    'electionTimeout',
    countSetting('milliseconds without a heartbeat before an election', { min: 50, max: 50_000, default: 1_000 }),
  ),
  zone: zoneSetting('zone of this machine, for `synod settings --leader-zone`'),
  leaseReads: switchSetting(
    'let the leader answer reads without asking other members; clocks must keep --max-clock-drift-ppm',
  ),
  oracleLease: switchSetting(
    'with --lease-reads, issue timestamps by the lease too; a suspended machine can then break the store',
  ),
  maxClockDriftPpm: countSetting('largest clock error of a member, in parts per million', {
    min: 0,
    max: 500_000,
    // A time daemon may make a clock run up to 10 % faster or slower. The error of a quartz clock itself is smaller.
    default: 100_000,
  }),

  shards: z
    .union([z.number(), z.string()], { error: `${SHARDS_WANTED} is wanted` })
    .default(DEFAULT_SHARDS)
    .describe('shards of a new cluster: a power of two, or auto for one that splits by itself'),
  foundingStorageNodes: countSetting('number of storage nodes to wait for before placing the shards', {
    min: 1,
    max: 1_000,
    default: PLANNER_DEFAULTS.bootstrapNodes,
  }),
};
