// Tools for the tests of a service's migrations.
export { contentsOf, killMigration } from './migration-checks';
