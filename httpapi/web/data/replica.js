// The page's copy of the open registry. It loads the entities once and then applies each transaction, whether it was
// pushed or found by polling.

import { api, APIError } from './api.js'
import { buildIndex, types } from './entities.js'
import { LastChanges } from './last-changes.js'

/** @typedef {import('./entities.js').Update} Update */

const maxCatchUp = 200 // transactions; reading all entities again is faster than more

/** The kinds of transactions that leave alone what the page has read about earlier versions and reservations. */
const appendingKinds = ['bump', 'batch', 'progress']

/** The kinds of transactions that change nothing of an entity but its version. */
const movingKinds = ['bump', 'batch', 'commit', 'record', 'revert']

/** The ids that a registry can have. The cluster gives any other the code of a missing one. */
const validId = /^[a-z0-9][\w.-]{0,63}$/i

/** A registry comes to exist with its first entity, so one that is missing is an empty one. @param {unknown} error */
function emptyIfMissing(error) {
  const isMissing = error instanceof APIError && error.code === 'REGISTRY_NOT_FOUND'
  if (!isMissing || (api.registry && !validId.test(api.registry))) throw error
  return { registryId: api.registry, revision: 0, entities: [] }
}

export class Replica {
  /** @type {Map<string, import('./entities.js').Entity>} */
  entities = new Map()
  lastChanges
  registryId = ''
  revision = 0
  /** No transaction after this revision has changed what is known about earlier versions and reservations. */
  amended = 0
  /** Whether all entities have been read. */
  complete = false
  /** The data includes every write acknowledged before this time. */
  currentAt = 0
  /** The registry's revision at a known time. That time becomes currentAt when the replica reaches the revision. */
  #observed = { revision: 0, at: 0 }
  /** The highest revision that the registry is known to have. */
  #latest = 0
  /** Transactions that were pushed and are not yet applied. @type {Update[]} */
  #pushed = []
  /** Makes follow look for work. @type {(value?: unknown) => void} */
  #wake = () => {}
  /** @type {import('./entities.js').Index | undefined} */
  #index
  #onChange

  /** @param {() => void} onChange is called after each transaction, and when a last change has been fetched */
  constructor(onChange) {
    this.#onChange = onChange
    this.lastChanges = new LastChanges(onChange)
  }

  /** The object is replaced whenever an entity is added, edited or removed, but not when only a version changes. */
  get index() {
    this.#index ??= buildIndex(this.entities.values())
    return this.#index
  }

  /** Empties the replica for another registry. */
  clear() {
    this.complete = false
    this.#pushed = []
    this.entities = new Map()
    this.#index = undefined
    this.lastChanges.clearWanted()
    this.currentAt = 0
    this.revision = 0
    this.amended = 0
    this.#latest = 0
  }

  /**
   * Loads the entities in display order, starting with a small page for a fast first paint.
   * @param {AbortSignal} signal @param {() => void} paint is called as soon as there are enough entities to fill the window
   */
  async load(signal, paint) {
    const at = Date.now()
    const entities = this.entities.size > 0 ? new Map() : this.entities // a reload keeps the old ones visible
    let revision = 0
    for (const type of Object.keys(types)) {
      for (let after = ''; ;) {
        const few = entities.size < 50
        const page = await api.get('registry', { type, limit: few ? 50 : 1000, after }).catch(emptyIfMissing)
        signal.throwIfAborted()
        for (const entity of page.entities) entities.set(entity.id, entity)
        if (few && entities.size >= 50) {
          this.#index = undefined
          paint()
        }
        revision ||= page.revision // follow applies the changes made after the first page
        this.#latest = page.revision
        this.registryId = page.registryId
        if (!page.next) break
        after = page.next
      }
    }
    this.entities = entities
    this.#index = undefined
    this.lastChanges.reset()
    this.revision = revision
    this.amended = revision
    if (!api.stale) this.currentAt = at
    this.complete = true
  }

  /** Queues a transaction that a node has pushed. @param {Update} transaction */
  receive(transaction) {
    if (this.#pushed.length < maxCatchUp) this.#pushed.push(transaction)
    this.#wake()
  }

  /** Records the revision that a poll has found. @param {number} revision @param {number} at when the poll started */
  observe(revision, at) {
    if (!api.stale) this.#observed = { revision, at }
    if (this.revision >= revision) this.currentAt = Math.max(this.currentAt, this.#observed.at)
    this.#latest = Math.max(this.#latest, revision)
    this.#wake()
  }

  /** Applies transactions in order, until the entities must be read again. @param {AbortSignal} signal */
  async follow(signal) {
    signal.addEventListener('abort', () => this.#wake())
    while (this.complete && !signal.aborted) {
      const pushed = this.#pushed.shift()
      if (pushed?.revision === this.revision + 1) await this.#apply(pushed, signal)
      else if (pushed) this.#latest = Math.max(this.#latest, pushed.revision)
      else if (this.revision < this.#latest) await this.#catchUp(signal)
      else await new Promise((resolve) => { this.#wake = resolve })
    }
  }

  /** Reads the transactions that were not pushed. @param {AbortSignal} signal */
  async #catchUp(signal) {
    this.#latest = 0
    const page = await api.get('history', { after: this.revision, limit: maxCatchUp }).catch((error) => {
      if (!(error instanceof APIError && error.rejected)) throw error // else the history no longer has what comes next
    })
    signal.throwIfAborted()
    if (!page || page.next) this.complete = false
    else for (const transaction of page.events) await this.#apply(transaction, signal)
  }

  /** @param {Update} transaction @param {AbortSignal} signal */
  async #apply(transaction, signal) {
    const edited = []
    for (const { entityId, newVersion } of transaction.changes) {
      const entity = this.entities.get(entityId)
      if (entity && newVersion && movingKinds.includes(transaction.kind)) entity.currentVersion = newVersion
      else if (newVersion) edited.push(entityId)
      else this.#remove(entityId)
    }
    this.lastChanges.apply(transaction)
    if (edited.length > 50) this.complete = false
    else for (const id of edited) await this.#read(id, signal)
    if (!appendingKinds.includes(transaction.kind)) this.amended = transaction.revision
    this.revision = transaction.revision
    if (this.revision >= this.#observed.revision) this.currentAt = Math.max(this.currentAt, this.#observed.at)
    this.#onChange()
  }

  /** Reads an entity that is new or was edited. @param {string} id @param {AbortSignal} signal */
  async #read(id, signal) {
    const found = await api.get(`entities/${id}`).catch((error) => {
      if (error.code !== 'ENTITY_NOT_FOUND') throw error
    })
    signal.throwIfAborted()
    if (found) this.entities.set(id, found.entity)
    else this.entities.delete(id)
    this.#index = undefined
  }

  /** @param {string} id */
  #remove(id) {
    this.entities.delete(id)
    this.#index = undefined
  }
}
