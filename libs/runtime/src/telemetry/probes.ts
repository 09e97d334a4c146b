/**
 * Interface for reporting rare states during a simulation, such as a full queue. The simulation tests fail if an expected state never
 * occurs. Production uses `noProbes`.
 */
export interface Probes {
  sometimes(state: string): void;
}

export const noProbes: Probes = { sometimes: () => undefined };
