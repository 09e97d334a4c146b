import { serviceDefinition, type consensusV1 } from '@synod/messages';
import type { GrpcChannels } from '@synod/rpc';

export type KvAnswer = consensusV1.KvResponse__Output | undefined;

/**
 * Opens a key-value request stream to one member.
 * @returns the functions `ask` and `close`; `ask` sends requests and returns one promise per request
 */
export function openKvStream(channels: GrpcChannels, address: string, metadata: Readonly<Record<string, string>> = {}) {
  const waiting = new Map<number, (answer: KvAnswer) => void>();
  let lastId = 0;
  const stream = channels.openStream(
    address,
    serviceDefinition('synod.consensus.v1.KvStream').Exchange,
    {
      receive: ({ responses }) => responses.forEach((response) => waiting.get(response.id)?.(response)),
      closed: () => waiting.forEach((answer) => answer(undefined)),
    },
    { metadata },
  );
  const ask = (requests: readonly Omit<consensusV1.KvRequest, 'id'>[]): Promise<KvAnswer>[] => {
    const numbered = requests.map((request) => ({ id: ++lastId, ...request }));
    const answers = numbered.map(({ id }) => new Promise<KvAnswer>((resolve) => waiting.set(id, resolve)));
    if (!stream.send({ requests: numbered })) numbered.forEach(({ id }) => waiting.get(id)?.(undefined));
    return answers;
  };
  return { ask, close: () => stream.close() };
}
