// What the graph shows. Edges point the way a change travels: from a parent or a dependency to what follows it.
//
// Parents, groups and dependsOn come from the open registry. What packages require comes from the details of their current
// versions, and can cross registries.

import { api } from '../data/api.js'
import { isComponent } from '../data/products.js'
import { store } from '../data/store.js'
import { isBehind, providersOf, search } from './dependencies.js'

/** @typedef {import('./dependencies.js').Dependent} Dependent */

/**
 * @typedef {object} Vertex
 * @property {string} key see keyOf
 * @property {string} registryId
 * @property {string} id
 * @property {string} name
 * @property {string} version
 * @property {boolean} own whether it is in the registry that the graph is about
 * @property {string} [group]
 * @property {number} undrawn the number of its neighbors that the graph leaves out
 *
 * @typedef {{from: string, to: string, kind: 'linked' | 'independent' | 'depends' | 'requires' | 'contains' | 'ambiguous',
 *   range?: string, behind?: boolean}} Edge
 * @typedef {{vertices: Vertex[], edges: Edge[]}} Graph
 */

/** A registry with more entities starts at one of them. */
export const maxWhole = 60
const maxLinked = 20 // packages that are drawn at first because they use, or are used by, the others
const maxUsers = 5 // of one package among those, so that a popular one leaves room
const expandBy = 12 // neighbors

/** Identifies an entity among all registries, whose ids have no slash. @param {string} registryId @param {string} id */
export const keyOf = (registryId, id) => `${registryId}/${id}`

/** @param {string} key */
export function splitKey(key) {
  const slash = key.indexOf('/')
  return { registryId: key.slice(0, slash), id: key.slice(slash + 1) }
}

/** Returns each requirement in all registries whose package an entity provides. */
export const readAllUses = () => search('provider', ['*'])

/** Reads what entities of the open registry require and who requires them. It caches details until they may have changed. */
export class Uses {
  /** @type {Map<string, {release?: import('./releases.js').Release, amended: number}>} */
  #details = new Map()

  /** @param {string[]} ids @returns {Promise<Dependent[]>} */
  async read(ids) {
    const releases = await Promise.all(ids.map((id) => this.#current(id)))
    const required = releases.flatMap((r) => r?.requires ?? []).map((p) => p.name)
    const { registryId } = store
    const keys = ids.filter((id) => store.entities.has(id)).map((id) => keyOf(registryId, id))
    return (await Promise.all([search('name', required, { registryId }), search('provider', keys)])).flat()
  }

  /** Reports whether the current version of an entity was released as a package. @param {string} id */
  isPackage(id) {
    return Boolean(this.#details.get(`${keyOf(store.registryId, id)} ${store.entities.get(id)?.currentVersion}`)?.release?.packages)
  }

  /** @param {string} entityId */
  async #current(entityId) {
    const version = store.entities.get(entityId)?.currentVersion
    if (!version) return undefined
    const { amended } = store
    const key = `${keyOf(store.registryId, entityId)} ${version}`
    const known = this.#details.get(key)
    if (known?.amended === amended) return known.release
    const { releases } = await api.get('releases', { entityId, version, details: true })
    this.#details.set(key, { release: releases[0], amended })
    return /** @type {import('./releases.js').Release | undefined} */ (releases[0])
  }
}

/** A Network has all that is known about some entities, and selects the part to draw. */
export class Network {
  #registryId
  /** The requirements between packages, those that are behind first. @type {Edge[]} */
  #uses
  /** @type {Map<string, Edge[]>} */
  #usesOf = new Map()
  /** @type {Map<string, string>} */
  #versions = new Map()

  /** @param {string} registryId of the open registry, or "" for a graph of packages alone @param {Dependent[]} dependents */
  constructor(registryId, dependents) {
    this.#registryId = registryId
    /** @type {Map<string, Edge>} */
    const uses = new Map()
    const sorted = dependents.toSorted((a, b) => Number(isBehind(b)) - Number(isBehind(a)))
    for (const { d, provider } of sorted.flatMap((dependent) => providersOf(dependent).map((p) => ({ d: dependent, provider: p })))) {
      const from = keyOf(provider.registryId, provider.entityId)
      const to = keyOf(d.registryId, d.entityId)
      if (from === to || uses.has(`${from} ${to}`)) continue
      const kind = isComponent(d) ? 'contains' : 'requires'
      /** @type {Edge} */
      const edge = { from, to, kind: d.providers ? 'ambiguous' : kind, range: d.range || '*', behind: isBehind(d) }
      uses.set(`${from} ${to}`, edge)
      this.#versions.set(from, provider.version).set(to, d.version)
      for (const end of [from, to]) {
        if (!this.#usesOf.has(end)) this.#usesOf.set(end, [])
        this.#usesOf.get(end)?.push(edge)
      }
    }
    this.#uses = [...uses.values()]
  }

  /** The number of packages that use another one or are used, whether they are drawn or not. */
  get packages() {
    return this.#versions.size
  }

  /** Counts the packages that are behind, whether they are drawn or not. @param {string} [key] only the users of this one */
  behind(key) {
    return new Set(this.#uses.filter((edge) => edge.behind && (!key || edge.from === key)).map((edge) => edge.to)).size
  }

  /** @param {string} key */
  #entity(key) {
    const { registryId, id } = splitKey(key)
    return registryId === this.#registryId ? store.entities.get(id) : undefined
  }

  /** Returns the edges that end at an entity. @param {string} to @returns {Edge[]} */
  #edgesTo(to) {
    const entity = this.#entity(to)
    /** @type {Edge[]} */
    const edges = (entity?.dependsOn ?? []).map((on) => ({ from: keyOf(this.#registryId, on.id), to, kind: 'depends' }))
    if (entity?.parentVersionId) {
      const kind = entity.updateStrategy === 'linked-to-parent' ? 'linked' : 'independent'
      edges.unshift({ from: keyOf(this.#registryId, entity.parentVersionId), to, kind })
    }
    return [...edges, ...(this.#usesOf.get(to) ?? []).filter((edge) => edge.to === to)]
  }

  /** Returns the neighbors of an entity, the most interesting first. @param {string} key */
  #neighbors(key) {
    const entity = this.#entity(key)
    const uses = (this.#usesOf.get(key) ?? []).filter((edge) => edge.from === key)
    const followers = entity ? store.index.dependents.get(entity.id) ?? [] : []
    const group = store.index.groups.get(entity?.group) ?? []
    const own = [...group.map((member) => member.id), ...followers].map((id) => keyOf(this.#registryId, id))
    const neighbors = new Set([...this.#edgesTo(key).map((edge) => edge.from), ...uses.map((edge) => edge.to), ...own])
    neighbors.delete(key)
    return [...neighbors]
  }

  /**
   * Returns the part to draw.
   * @param {boolean} whole whether it starts with all entities and the packages around them
   * @param {string[]} expanded keys whose neighbors are added; a key adds more each time that it occurs
   * @param {boolean} allPackages whether no package is left out
   * @returns {Graph}
   */
  select(whole, expanded, allPackages) {
    /** @type {Set<string>} */
    const drawn = new Set(allPackages ? this.#versions.keys() : [])
    if (whole) {
      if (this.#registryId) for (const { id } of store.index.list) drawn.add(keyOf(this.#registryId, id))
      const room = drawn.size + maxLinked
      const crossing = this.#uses.filter(({ from, to }) => !drawn.has(from) || !drawn.has(to))
      for (const [from, edges] of Map.groupBy(crossing, (edge) => edge.from)) {
        for (const { to } of edges.slice(0, maxUsers)) if (drawn.size < room) drawn.add(from).add(to)
      }
    }
    for (const key of expanded.filter((known) => this.#entity(known) || this.#versions.has(known))) {
      drawn.add(key)
      for (const next of this.#neighbors(key).filter((other) => !drawn.has(other)).slice(0, expandBy)) drawn.add(next)
    }
    const vertices = Array.from(drawn, (key) => {
      const { registryId, id } = splitKey(key)
      const entity = this.#entity(key)
      return {
        key, registryId, id, name: entity?.displayName ?? id, version: entity?.currentVersion ?? this.#versions.get(key) ?? '',
        own: entity !== undefined, group: entity?.group, undrawn: this.#neighbors(key).filter((other) => !drawn.has(other)).length,
      }
    })
    return { vertices, edges: [...drawn].flatMap((key) => this.#edgesTo(key)).filter((edge) => drawn.has(edge.from)) }
  }
}
