// Code for the clients of earlier releases.
export { UndatedTransactions } from './undated-transactions';
