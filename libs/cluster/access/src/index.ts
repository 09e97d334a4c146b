// Rights, and their form in etcd's roles.
export { permissionOf, rightOf, Rights, type EtcdPermission, type KeyUse, type Right } from './rights';
export type { Audience, Principal, User } from './principal';
export { ownedTxnId, ownerIdOf } from './ownership';
export { checkNewPassword } from './password';

// Admission of requests.
export { identifyWith, openGuard, SecureGuard, type Guard, type GuardPorts } from './guard';
export { Permit, type Effect } from './permit';
export { guardedService, type GuardedMethods } from './guarded-service';
export { RIGHTS_AGE_US_MAX, type Credential, type ResolveUser } from './user-cache';
export { clusterGuard } from './cluster-guard';
