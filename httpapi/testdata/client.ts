import type { operations } from './tesd'

type Content<T> = T extends { content: { 'application/json': infer Value } } ? Value : never
type Body<O extends keyof operations> = Content<operations[O]['requestBody']>

// The smallest valid requests.
export const bump: Body<'bump'> = { scope: 'patch', entityId: 'a' }
export const reserve: Body<'reserve'> = { targets: [{ entityId: 'a', version: '1.0.0' }] }
export const batch: Body<'batch'> = { requests: [{ scope: 'minor' }] }
export const revert: Body<'revert'> = { revision: 2 }
export const record: Body<'record'> = { versions: [{ entityId: 'a', version: '1.0.0', releasedAt: '2026-12-01' }] }
export const abandon: Body<'abandon'> = {}
export const rotate: Body<'rotateKey'> = {}
export const put: Body<'put'> = { id: 'a', files: [{ path: 'p', pattern: '(.*)' }], dependsOn: [{ id: 'b' }] }
export const apply: Body<'apply'> = { entities: [{ id: 'a' }] }
export const node: Body<'addNode'> = { id: 'n4', address: 'n4:9000' }
export const query: operations['reservations']['parameters']['query'] = {}

// @ts-expect-error: unknown scope
export const badScope: Body<'bump'> = { scope: 'huge' }
// @ts-expect-error: the revision is required
export const badRevert: Body<'revert'> = {}

type Bumped = operations['bump']['responses']
export const version = (r: Content<Bumped[200]>): string => r.bumped[0].currentVersion
export const taken = (r: Content<Bumped[409]>): boolean => r.error.code === 'VERSION_TAKEN'
