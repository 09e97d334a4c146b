import type { StoreSettings } from './store-records';

type Base64 = string;

/** One thing that a snapshot of the coordination service holds. Roles come before users, and a lease before its keys. */
export type CoordinationRecord =
  | { readonly kind: 'authentication'; readonly enabled: boolean }
  | { readonly kind: 'role'; readonly name: string; readonly permissions: readonly Permission[] }
  | {
      readonly kind: 'user';
      readonly name: string;
      readonly passwordHash?: string | undefined;
      readonly roles: readonly string[];
    }
  | { readonly kind: 'lease'; readonly id: string; readonly ttlSeconds: string }
  | { readonly kind: 'key'; readonly key: Base64; readonly value: Base64; readonly lease: string }
  | { readonly kind: 'settings'; readonly settings: StoreSettings }
  | { readonly kind: 'quota'; readonly namespace: string; readonly bytes: number };

interface Permission {
  readonly permType: 'READ' | 'WRITE' | 'READWRITE';
  readonly key: Base64;
  readonly rangeEnd: Base64;
}
