// Follows renames. Versions, pins and transactions keep the id that their entity had at the time.

import { api, APIError } from './api.js'
import { store } from './store.js'

/**
 * @typedef {{id: string, formerIds: string[], scheme?: string}} Identity id is the entity's latest one
 * @typedef {{entityId: string, oldEntityId?: string, oldVersion: string | null, newVersion: string | null}} Difference
 */

/** Looks up an entity under any of its ids. @param {string} id @returns {Promise<Identity>} */
export async function identify(id) {
  try {
    const { entity, formerIds = [] } = await api.get(`entities/${id.split('/').map(encodeURIComponent).join('/')}`)
    return { id, formerIds, scheme: entity.scheme }
  } catch (error) {
    if (!(error instanceof APIError && error.rejected)) throw error
    return error.renamedTo ? identify(error.renamedTo) : { id, formerIds: [] }
  }
}

/** Returns an id, followed by the other ids that its entity has had. @param {string} id */
export async function allIds(id) {
  const identity = await identify(id)
  return [...new Set([id, identity.id, ...identity.formerIds])]
}

/** Turns the removal and the addition of one entity under two ids into one change. @param {Difference[]} changes @returns {Promise<Difference[]>} */
export async function joinRenames(changes) {
  const added = changes.filter((c) => !c.oldVersion)
  const removed = changes.filter((c) => !c.newVersion)
  if (added.length === 0 || removed.length === 0) return changes
  await store.whenComplete()
  const latestId = async (/** @type {string} */ id) => (store.entities.has(id) ? id : (await identify(id)).id)
  /** @type {Map<string, Difference>} */
  const removals = new Map()
  for (const change of removed) removals.set(await latestId(change.entityId), change)
  const joined = new Map(changes.map((c) => [c.entityId, c]))
  for (const change of added) {
    const old = removals.get(await latestId(change.entityId))
    if (!old) continue
    joined.delete(old.entityId)
    joined.set(change.entityId, { ...change, oldEntityId: old.entityId, oldVersion: old.oldVersion })
  }
  return [...joined.values()]
}
