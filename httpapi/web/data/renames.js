// Follows renames. Versions, pins and transactions keep the id that their entity had at the time.

import { api, APIError, fitsInPath } from './api.js'

/**
 * @typedef {{id: string, formerIds: string[], deletedIds?: string[], entity?: import('./entities.js').Entity}} Identity
 *   id is the entity's latest one. If the entity was deleted, id is the one that was asked for,
 *   and deletedIds has all of them after a rename.
 * @typedef {{entityId: string, oldEntityId?: string, oldVersion: string | null, newVersion: string | null}} Difference
 */

/** Looks up an entity under any of its ids. @param {string} id @returns {Promise<Identity>} */
export async function identify(id) {
  if (!fitsInPath(id)) return { id, formerIds: [] }
  try {
    const { entity, formerIds = [] } = await api.get(`entities/${id.split('/').map(encodeURIComponent).join('/')}`)
    return { id, formerIds, entity }
  } catch (error) {
    if (!(error instanceof APIError && error.rejected)) throw error
    return error.renamedTo ? identify(error.renamedTo) : { id, formerIds: [], deletedIds: error.ids }
  }
}

/** Returns all ids that an entity has had, the latest first. @param {string} id */
async function familyOf(id) {
  const identity = await identify(id)
  return identity.deletedIds ?? [identity.id, ...identity.formerIds]
}

/** Returns an id, followed by the other ids that its entity has had. @param {string} id */
export const allIds = async (id) => [...new Set([id, ...await familyOf(id)])]

/** Caches the current ids of entities for code that cannot wait for a request, such as a view's render. */
export class LatestIds {
  /** The value is undefined while its request is under way. @type {Map<string, string | undefined>} */
  #ids = new Map()
  /** @type {import('./entities.js').Index | undefined} */
  #index
  #onChange

  /** @param {() => void} onChange is called after each id that was fetched */
  constructor(onChange) {
    this.#onChange = onChange
  }

  /** @param {string} id @param {import('./entities.js').Index} index a new one empties the cache, because it may be due to a rename */
  get(id, index) {
    if (index !== this.#index) this.#ids = new Map()
    this.#index = index
    if (!this.#ids.has(id)) this.#fetch(id, this.#ids)
    return this.#ids.get(id)
  }

  /** @param {string} id @param {Map<string, string | undefined>} ids */
  async #fetch(id, ids) {
    ids.set(id, undefined)
    try {
      ids.set(id, (await identify(id)).id)
      this.#onChange()
    } catch {
      ids.delete(id) // the next call of get tries again
    }
  }
}

/**
 * Turns the removal and the addition of one entity under two ids into one change.
 * @param {Difference[]} changes @param {Map<string, unknown>} existing entities whose ids need no lookup @returns {Promise<Difference[]>}
 */
export async function joinRenames(changes, existing) {
  const added = changes.filter((c) => !c.oldVersion)
  const removed = changes.filter((c) => !c.newVersion)
  if (added.length === 0 || removed.length === 0) return changes
  const latestId = async (/** @type {string} */ id) => (existing.has(id) ? id : (await familyOf(id))[0])
  /** @type {Map<string, Difference>} */
  const removals = new Map()
  for (const change of removed.toReversed()) removals.set(await latestId(change.entityId), change) // the first wins, as in "tesd diff"
  const joined = new Map(changes.map((c) => [c.entityId, c]))
  for (const change of added) {
    const old = removals.get(await latestId(change.entityId))
    if (!old || !joined.has(old.entityId)) continue
    joined.delete(old.entityId)
    joined.set(change.entityId, { ...change, oldEntityId: old.entityId, oldVersion: old.oldVersion })
  }
  return [...joined.values()]
}

/** @typedef {{entityId: string, formerId: string}} Rename */

/**
 * Returns the renames of a transaction, which lists each as a creation and a deletion.
 * @param {Difference[]} changes @param {unknown} formerly of its request; that of an apply lists the former ids in its file
 * @returns {Promise<Rename[]>}
 */
export async function renamesIn(changes, formerly) {
  const created = new Set(changes.filter((c) => !c.oldVersion).map((c) => c.entityId))
  const deleted = new Set(changes.filter((c) => !c.newVersion).map((c) => c.entityId))
  if (!Array.isArray(formerly) || deleted.size === 0) return []
  const renames = []
  for (const { entityId, formerId: named } of formerly.filter((link) => created.has(link.entityId))) {
    const formerId = deleted.has(named) ? named : (await allIds(named)).find((id) => deleted.has(id)) // the file may name an even earlier id
    if (formerId) renames.push({ entityId, formerId })
  }
  return renames
}
