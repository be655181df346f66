// The last transaction that changed each entity. It takes a request per entity, so it is fetched only for rows on the screen.

import { api, APIError } from './api.js'

/** @typedef {import('./entities.js').Update} Update */

/**
 * Returns the last transaction that changed an entity. Its history also has reservations and hotfixes, which leave the current
 * version alone, so this reads backwards in growing steps.
 * @param {string} entityId @param {number} [after] the revision at which to stop @returns {Promise<Update | undefined>}
 */
async function findChange(entityId, after) {
  let until
  for (let last = 1; ; last = Math.min(10 * last, 100)) {
    /** @type {{events: Update[], next?: number}} */
    let page = await api.get('history', { entityId, last, after, until })
    const { events } = page
    while (page.next) { // a response ends early if it gets too large
      page = await api.get('history', { entityId, last, after: page.next, until })
      events.push(...page.events)
    }
    const change = events.findLast((event) => event.changes.some((c) => c.entityId === entityId))
    if (change || events.length < last) return change
    until = String(events[0].revision - 1)
  }
}

export class LastChanges {
  /** The last known transaction that changed an entity. @type {Map<string, Update>} */
  #changed = new Map()
  /** The entities whose entry in #changed is known to be the latest. @type {Set<string>} */
  #certain = new Set()
  /** The entities that are still to be fetched. @type {Set<string>} */
  #wanted = new Set()
  #fetching = false
  #onChange

  /** @param {() => void} onChange is called after each entity that was fetched */
  constructor(onChange) {
    this.#onChange = onChange
  }

  /** Returns the last transaction that changed an entity if that is known, and otherwise queues the entity for fetchWanted. @param {string} id */
  get(id) {
    if (this.#certain.has(id)) return this.#changed.get(id)
    this.#wanted.add(id)
  }

  /** Records the newest transaction of the registry. @param {Update} transaction */
  apply(transaction) {
    for (const { entityId } of transaction.changes) this.#certain.add(entityId)
    this.#note(transaction)
  }

  /** Forgets all transactions, including those of a request that is under way. */
  reset() {
    this.#changed = new Map()
    this.#certain = new Set()
  }

  clearWanted() {
    this.#wanted.clear()
  }

  /** Fetches the last transaction of each queued entity in turn. */
  async fetchWanted() {
    if (this.#fetching) return
    this.#fetching = true
    while (this.#wanted.size > 0) {
      const [id] = this.#wanted
      const certain = this.#certain
      const known = this.#changed.get(id) // most entities are as old as the registry, whose first transaction is long
      try {
        const change = await findChange(id, known?.revision)
        if (change && certain === this.#certain) this.#note(change)
      } catch (error) {
        if (!(error instanceof APIError && error.rejected)) break
      }
      certain.add(id)
      this.#wanted.delete(id)
      this.#onChange()
    }
    this.#fetching = false
  }

  /** @param {Update} transaction */
  #note(transaction) {
    for (const { entityId } of transaction.changes) {
      if (transaction.revision > (this.#changed.get(entityId)?.revision ?? 0)) this.#changed.set(entityId, transaction)
    }
  }
}
