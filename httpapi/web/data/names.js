// The display names of entities in the registries that are not open. The feed of releases has only their ids.

import { api, APIError, backoff, fitsInPath } from './api.js'

const maxWhole = 200 // entities; the names in a larger registry are read one by one

/** Names reads in the background, one request at a time, and again after a registry has changed. */
export class Names {
  /** Increases whenever get may have new results. */
  generation = 0
  /** The names by id that each path has returned. @type {Map<string, {revision: number, names: Map<string, string>}>} */
  #known = new Map()
  /** The paths that are still to be read, and the revisions of their registries. @type {Map<string, number>} */
  #wanted = new Map()
  #reading = false
  #onChange

  /** @param {() => void} onChange is called after names have been read */
  constructor(onChange) {
    this.#onChange = onChange
  }

  /**
   * Returns the name of an entity, or its id if that is not known.
   * @param {{registryId: string, revision: number, entities: number} | undefined} registry @param {string} id
   */
  get(registry, id) {
    if (!registry || !fitsInPath(id)) return id
    const path = `/registries/${registry.registryId}/version/${registry.entities <= maxWhole ? 'registry' : `entities/${id}`}`
    const known = this.#known.get(path)
    if (known?.revision !== registry.revision) {
      this.#wanted.set(path, registry.revision)
      this.#readWanted()
    }
    return known?.names.get(id) ?? id
  }

  async #readWanted() {
    if (this.#reading) return
    this.#reading = true
    try {
      for (const [path, revision] of this.#wanted) {
        this.#known.set(path, { revision, names: await readNames(path) })
      }
    } catch {
      await backoff(2) // the view then asks again for what is missing
    }
    this.#wanted.clear()
    this.#reading = false
    this.generation++
    this.#onChange()
  }
}

/** @param {string} path of a registry or an entity @returns {Promise<Map<string, string>>} */
async function readNames(path) {
  try {
    const { entity, entities = [entity] } = await api.json(path)
    return new Map(entities.map((/** @type {import('./entities.js').Entity} */ e) => [e.id, e.displayName]))
  } catch (error) {
    if (!(error instanceof APIError && error.rejected)) throw error
    return new Map() // it has been deleted or renamed
  }
}
