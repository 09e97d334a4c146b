import { serviceDefinition, type traceV1 } from '@synod/messages';
import type { NodeRegistration } from '@synod/metadata';
import type { CallContext, ServiceHandlers } from '@synod/rpc';
import { type Channels, failureName, SynodError, traceIdOf } from '@synod/runtime';
import { type NodeSteps, type StepBook, tellStory } from '@synod/tracing';
import { rightsOf } from '../cluster/resolve-user';
import { callerOf } from './guards/caller-of';
import { asStatus, type ServedMember } from './member';
import { tunnelPortsOf } from './tunnel/member-ports';

/** Time limit for the answer of one node. */
const NODE_MS = 2_000;
/** Number of stories that a member gathers at once. Each may hold 2 MiB from every node. */
export const GATHERING_MAX = 8;

export interface TraceParts {
  /** Steps of this member. */
  readonly book: StepBook;
  /** Connections to the peer ports of the other members, which need no user. */
  readonly peers: Pick<Channels, 'callUnary'>;
  /** Connections to the client ports of the other services. */
  readonly nodes: Pick<Channels, 'callUnary'>;
}

/** Serves the gRPC service `Trace`. The handler checks no right to call it, but shows a user only their own steps. */
export function traceService(member: ServedMember, parts: TraceParts): ServiceHandlers<'synod.trace.v1.Trace'> {
  let gatheringCount = 0;
  return {
    GetStory: async ({ traceId: given, withSteps, callerSteps, inFull }, context) => {
      if (given === '') throw new SynodError('invalid-argument', 'trace_id is empty; give the x-trace-id of a call');
      if (gatheringCount >= GATHERING_MAX)
        throw new SynodError('overloaded', `${GATHERING_MAX} stories are being gathered; back off`);
      gatheringCount++;
      try {
        const traceId = traceIdOf(given);
        const user = await restrictedUser(member, context);
        const story = tellStory(await gather(member, parts, traceId), { user, callerSteps, inFull });
        return { ...story, traceId, steps: withSteps ? story.steps : [] };
      } finally {
        gatheringCount--;
      }
    },
  };
}

/** Returns the name of a caller who may see only their own steps; undefined for an operator, and without users. */
async function restrictedUser(
  { host: { gatekeeper } }: ServedMember,
  context: CallContext,
): Promise<string | undefined> {
  if (!gatekeeper.enabled) return undefined;
  const authority = await gatekeeper.authorityOf(callerOf(context)).catch((error: unknown) => {
    throw asStatus(error);
  });
  if (authority.kind !== 'user') throw new SynodError('permission-denied', 'only a user may read a story');
  const { root, rights } = gatekeeper.check(authority, (all, store) => rightsOf(all, store, authority.name));
  return root || rights.some(({ kind }) => kind === 'operate') ? undefined : authority.name;
}

/** Asks all members, and all registered nodes of the other services, at once. */
async function gather(member: ServedMember, { book, peers, nodes }: TraceParts, traceId: string): Promise<NodeSteps[]> {
  const { GetSteps } = serviceDefinition('synod.trace.v1.TraceSteps');
  const options = { deadlineMs: NODE_MS, idempotent: true };
  const answerOf = (node: string, asked: Promise<traceV1.GetStepsResponse__Output>): Promise<NodeSteps> =>
    asked.then(
      (steps) => ({ node, ...steps }),
      (error: unknown) => ({ node, error: silenceOf(error) }),
    );
  const askMember = async (nodeId: string): Promise<traceV1.GetStepsResponse__Output> => {
    if (nodeId === member.node.nodeId) return book.stepsOf(traceId);
    const address = member.node.membership.addresses.get(nodeId);
    if (address === undefined) throw new SynodError('unavailable', `the address of member ${nodeId} is not known`);
    return peers.callUnary(address, GetSteps, { traceId }, options);
  };
  const askNode = ({ nodeId, address, service }: NodeRegistration): Promise<NodeSteps> =>
    answerOf(nodeId, nodes.callUnary(address, GetSteps, { traceId }, { ...options, serverRole: service }));
  const registered = await tunnelPortsOf(member).nodes();
  const members = new Set(member.node.members.flatMap(({ nodeId }) => nodeId ?? []));
  return Promise.all([
    ...[...members].map((nodeId) => answerOf(nodeId, askMember(nodeId))),
    ...registered.filter(({ service }) => service !== 'consensus').map(askNode),
  ]);
}

/** Returns the reason why a node gave no answer. The question changes nothing, so an unknown outcome only means that time ran out. */
function silenceOf(error: unknown): string {
  const name = failureName(error);
  return name === 'outcome-unknown' ? 'timeout' : name;
}
