/** Metrics hooks for calls and batches. Method names have the form `/package.Service/Method`. */
export interface RpcObserver {
  /** Called when a call has ended. @param code name of the gRPC status, such as `OK` */
  callEnded(method: string, code: string, seconds: number): void;
  streamOpened(method: string): void;
  streamClosed(method: string): void;
  /** Called for each batch that a transport sends. */
  batchSent?(method: string, messages: number, bytes: number): void;
  batchReceived?(method: string, messages: number, bytes: number): void;
}

export const noObserver: RpcObserver = {
  callEnded: () => undefined,
  streamOpened: () => undefined,
  streamClosed: () => undefined,
};
