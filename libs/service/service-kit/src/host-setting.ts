import { isIP, isIPv4 } from 'node:net';
import { bareHost, formatAddress, parseAddress } from '@synod/rpc';
import * as z from 'zod';
import type { AliasedSetting } from './setting-names';

/** Difference between the default HTTP port and the client port. */
const HTTP_PORT_OFFSET = 1_000;
const HOST_WANTED = 'a name or an IP address without a port is wanted';

/** Returns the default HTTP address of a node that listens for clients at `listen`. Port 0, which means any free port, stays 0. */
export function defaultHttpAddress(listen: string): string {
  const { host, port } = parseAddress(listen);
  return formatAddress({ host, port: port === 0 ? 0 : port + HTTP_PORT_OFFSET });
}

/**
 * Returns the setting `--host`, which makes a node reachable from other machines. Unless addresses are set explicitly, the node listens on
 * all interfaces and advertises this host.
 * @param ports default ports of the service
 */
export function hostSetting(ports: {
  readonly client: number;
  readonly peer?: number;
}): AliasedSetting<z.ZodType<string | undefined>> {
  return {
    schema: z
      .string({ error: HOST_WANTED })
      .refine((host) => isIP(bareHost(host)) !== 0 || /^[\w.-]+$/.test(host), HOST_WANTED)
      .optional()
      .describe('name or IP address at which others reach this node; the node then listens on all interfaces'),
    aliases: [],
    implies: (text, given) => {
      const host = bareHost(text);
      // A name may have addresses of either family.
      const everywhere = (port: number): string => formatAddress({ host: isIPv4(host) ? '0.0.0.0' : '::', port });
      const portOf = (setting: string, fallback: number): number =>
        Number(/:(\d+)$/.exec(String(given(setting)))?.[1] ?? fallback);
      const client = portOf('listen', ports.client);
      const peer = ports.peer && portOf('peerListen', ports.peer);
      return {
        listen: everywhere(client),
        advertise: formatAddress({ host, port: client }),
        httpListen: defaultHttpAddress(everywhere(client)),
        ...(peer !== undefined && { peerListen: everywhere(peer), peerAdvertise: formatAddress({ host, port: peer }) }),
      };
    },
  };
}
