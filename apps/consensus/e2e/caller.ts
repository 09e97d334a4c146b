import { type MessageShape, type MethodDefinition, serviceDefinition } from '@synod/messages';
import { eventually } from '@synod/harness';
import { type GrpcChannels, statusOf } from '@synod/rpc';
import type { TestMember } from './test-cluster';

const KV = serviceDefinition('etcdserverpb.KV');
const MAINTENANCE = serviceDefinition('etcdserverpb.Maintenance');

/** Time limit of a call. */
export const DEADLINE_MS = 20_000;

/**
 * Returns a helper that makes unary gRPC calls to members. The helper retries a read once if the connection drops. Connections can drop on
 * a busy machine, because a stalled process misses a ping.
 */
export function callerOver(channels: GrpcChannels) {
  return function call<Request extends MessageShape, Response extends MessageShape>(
    member: TestMember | undefined,
    method: MethodDefinition<Request, Response>,
    request: Request['input'],
    signal?: AbortSignal,
  ): Promise<Response['output']> {
    const options = signal === undefined ? {} : { signal };
    const send = () =>
      channels.callUnary(member?.address ?? '', method, request, { deadlineMs: DEADLINE_MS, ...options });
    return send().catch((error: unknown) => {
      if (method.path === KV.Range.path && statusOf(error)?.details === 'Connection dropped') return send();
      throw error;
    });
  };
}

export type Call = ReturnType<typeof callerOver>;

/**
 * Waits for a call.
 * @returns `done` if the call succeeds, or else the text of its error
 */
export async function outcomeOf(answer: Promise<unknown>): Promise<string> {
  try {
    await answer;
    return 'done';
  } catch (error) {
    return statusOf(error)?.details ?? String(error);
  }
}

/**
 * Waits until one of the members reports that it is the leader.
 * @returns the leader
 */
export function leaderAmong(call: Call, members: readonly TestMember[]): Promise<TestMember> {
  return eventually('a leader', async () => {
    for (const member of members.filter(({ runs }) => runs)) {
      const status = await call(member, MAINTENANCE.Status, {}).catch(() => undefined);
      if (status !== undefined && status.leader === status.header?.memberId) return member;
    }
    return undefined;
  });
}

/** Retries a call after each failure caused by an election. On a busy machine, a cluster may change its leader at any time. */
export async function retryDuringElections<T>(ask: () => Promise<T>): Promise<T> {
  const { answer } = await eventually('an answer', () =>
    ask().then(
      (answer) => ({ answer }),
      (error: unknown) => {
        if (/no leader|leader changed|request timed out/.test(statusOf(error)?.details ?? '')) return undefined;
        throw error;
      },
    ),
  );
  return answer;
}
