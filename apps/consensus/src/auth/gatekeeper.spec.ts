import { GrpcChannels } from '@synod/rpc';
import type { StoreReader } from '@synod/runtime';
import type { CoordinationHost } from '../coordination-host';
import { Authenticator } from '../services/guards/authenticator';
import type { Authorities } from '../state/auth/authority';
import { Gatekeeper } from './gatekeeper';
import { Passwords } from './passwords';
import type { TokenProvider } from './token-provider';

it.each(['password', 'token'])('a flood of %ss at a stalled member leaves room for other calls', async (kind) => {
  const stalled = () => new Promise<never>(() => undefined);
  const authorities = { meta: () => ({ enabled: false }) } as unknown as Authorities;
  const gatekeeper = new Gatekeeper(authorities, {} as StoreReader, {} as TokenProvider, stalled, 'secure');
  const logins = new Authenticator({ gatekeeper, directory: stalled } as unknown as CoordinationHost, new Passwords(4));
  const call = (peer: string): Promise<unknown> =>
    kind === 'password'
      ? logins.authenticate('ann', 'guess', peer)
      : gatekeeper.authorityOf({ identity: 'client', token: 'guess', peer: () => peer });

  const { inflightMax } = new GrpcChannels().limits;
  const dropped: string[] = [];
  for (const peer of [...Array<string>(inflightMax).fill('flood:1'), 'honest:1'])
    call(peer).catch(() => dropped.push(peer));
  await new Promise(setImmediate);

  expect(dropped.length).toBeGreaterThan(inflightMax / 2);
  expect(dropped).not.toContain('honest:1');
});
