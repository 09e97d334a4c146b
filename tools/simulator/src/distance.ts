import type { WorldShape } from '@synod/simulation';

const ZONES = 3;

/** Returns the zone of a machine. Servers go to three zones by their numbers. So do clients, but the first one is far from all. */
export function zoneOf(machine: string): string {
  if (machine === 'client-1') return 'outside';
  return `zone-${1 + ((Number(machine.slice(machine.lastIndexOf('-') + 1)) - 1) % ZONES)}`;
}

/** Returns a world in which all zones are one round trip apart. */
export function withDistance(shape: WorldShape, roundTripUs: number): WorldShape {
  const distanceUs = (from: string, to: string): number => (zoneOf(from) === zoneOf(to) ? 0 : roundTripUs >> 1);
  return { ...shape, network: { ...shape.network, distanceUs } };
}
