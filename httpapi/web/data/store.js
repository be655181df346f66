// The page's copy of the registry. It loads the entities once and then applies each transaction, whether it was
// pushed or found by polling.

import { api, APIError, backoff } from './api.js'
import { Pushes } from './push.js'

/**
 * @typedef {{id: string, type: string, displayName: string, currentVersion: string, description?: string, displayInUi: boolean,
 *   scheme?: string, group?: string, parentVersionId?: string, updateStrategy: string, dependsOn?: {id: string, from: string}[]}} Entity
 * @typedef {{entityId: string, displayName: string, oldVersion: string | null, newVersion: string | null, cause?: string}} Change
 * @typedef {{revision: number, kind: string, timestamp: number, actor: string, reason?: string, changes: Change[]}} Update
 * @typedef {{id: string, address: string, httpAddress?: string, voter: boolean, role?: string, reachable: boolean,
 *   commitIndex?: number, appliedIndex?: number, ready?: boolean, problem?: string, warning?: string,
 *   version?: string, maxLevel?: number, diskFree?: number, lastBackup?: number}} Member
 */

/** Entity types in display order. @type {Record<string, string>} */
export const types = {
  global: 'Global', component: 'Components', 'api-scope': 'APIs', 'cli-tool': 'Command-line tools', documentation: 'Documents',
}

const pollEvery = 2000 // milliseconds between two requests for the revisions of all registries
const checkEvery = 10_000 // milliseconds between two checks of a healthy cluster
const maxCatchUp = 200 // transactions; reading all entities again is faster than more

/** A follower remembers its leader for a while, so only the leader's own word counts. @param {Member} node */
export const leads = (node) => node.reachable && node.role === 'leader'

/** Dispatches "change" events, at most five times a second. */
class Store extends EventTarget {
  /** @type {Map<string, Entity>} */
  entities = new Map()
  /** The last known transaction that changed an entity. @type {Map<string, Update>} */
  #changed = new Map()
  /** The entities whose entry in #changed is known to be the latest. @type {Set<string>} */
  #certain = new Set()
  revision = 0
  /** The revision from which on the page has seen no new details of a version. */
  described = 0
  registryId = ''
  /** Whether all entities have been read. */
  complete = false
  /** The cluster's members, or none while no node responds. @type {Member[]} */
  nodes = []
  /** @type {{clusterId?: string, term?: number, level?: number, warnings?: string[], state?: {full: boolean}}} */
  cluster = {}
  /** @type {{registryId: string, revision: number, entities: number, frozen?: boolean, frozenReason?: string}[]} */
  registries = []
  /** Who the caller is, and the caller's rights in this registry. @type {{actor: string, allow: string[]} | undefined} */
  access
  /** Whether the caller is an administrator of the whole cluster, and not only of some registries. */
  administers = false
  /** The actor and the rights for which administers was determined. */
  #probedAccess = ''
  /** The data includes every write acknowledged before this time. */
  currentAt = 0
  problem = ''
  #check = { revision: 0, at: 0 }
  #checkedAt = 0
  #greetedAt = 0
  #watchesNodes = false
  /** The checks that are under way. @type {Set<string>} */
  #checking = new Set()
  /** Ends when the page switches registry, or the cluster was restored. */
  #session = new AbortController()
  #pushes = new Pushes((push) => this.#receive(push))
  /** Transactions that were pushed and are not yet applied. @type {Update[]} */
  #pushed = []
  /** The highest revision that the registry is known to have. */
  #latest = 0
  /** Makes #follow look for work. @type {(value?: unknown) => void} */
  #wake = () => {}

  /** The registry to show if the URL names none; "" is the default one. */
  #home = ''
  /** Its id, or "" until that is known. */
  homeId = ''
  /** The id of the default registry, which the caller need not be able to read. */
  defaultId = ''
  /** The token for which #home was picked. @type {string | null | undefined} */
  #homeToken
  /** The registry that the URL names, or "". */
  #named = ''

  /** Switches to the registry that the URL names. @param {string} named */
  open(named) {
    this.#named = named
    const registry = named || this.#home
    if (registry === api.registry) return
    api.registry = registry
    this.entities = new Map()
    this.#index = undefined
    this.#wanted.clear()
    this.complete = false
    this.currentAt = this.revision = this.#latest = 0
    this.#pushed = []
    this.problem = ''
    this.access = undefined
    this.#session.abort()
  }

  /**
   * Reports whether the caller has a right for all the given entities, or for any entity if none is given. This only
   * decides which buttons to offer; the cluster enforces the rights.
   * @param {'bump' | 'write'} verb @param {string[]} ids
   */
  #may(verb, ids) {
    const rights = (this.access?.allow ?? []).filter((right) => right === 'admin' || right.startsWith(verb))
    const globs = rights.map((right) => /:(.+)/.exec(right)?.[1] ?? '*')
    const patterns = globs.map((glob) => new RegExp(`^${glob.replace(/[^\w*?]/g, '\\$&').replaceAll('?', '.').replace(/\*+/g, '.*')}$`))
    return patterns.length > 0 && ids.every((id) => patterns.some((pattern) => pattern.test(id)))
  }

  /** Reports whether the caller may bump the given entities and their groups, or any entity if none is given. @param {string[]} ids */
  mayBump(ids = []) {
    const groups = new Set(ids.flatMap((id) => this.entities.get(id)?.group ?? []))
    const members = groups.size > 0 ? this.index.list.filter((e) => groups.has(e.group ?? '')).map((e) => e.id) : []
    return this.#may('bump', [...ids, ...members])
  }

  /** Reports whether the caller may create, edit and delete an entity, or any entity if none is given. @param {string} [id] */
  mayWrite(id) {
    return this.#may('write', id ? [id] : [])
  }

  /** Whether nodes respond, but none of them leads. */
  get leaderless() {
    return this.nodes.length > 0 && !this.nodes.some(leads)
  }

  /** Waits until all entities have been read. */
  async whenComplete() {
    while (!this.complete) await new Promise((resolve) => this.addEventListener('change', resolve, { once: true }))
  }

  /** Makes the store check the nodes as often as the revisions, or stop that. @param {boolean} closely */
  watchNodes(closely) {
    this.#watchesNodes = closely
    if (closely) this.check()
  }

  /** Returns an entity's display name, or its id if it no longer exists. @param {string} id */
  name(id) {
    return this.entities.get(id)?.displayName ?? id
  }

  /** Keeps the data current for as long as the page is open. */
  async run() {
    setInterval(() => document.hidden || this.#poll(), pollEvery)
    document.addEventListener('visibilitychange', () => document.hidden || this.check())
    for (let failures = 0; ;) {
      await this.#findHome().catch(() => {}) // the requests below report the problem
      this.check()
      this.#session = new AbortController()
      const { signal } = this.#session
      const started = Date.now()
      try {
        if (!this.complete) await this.#load(signal)
        await this.#follow(signal)
      } catch (error) {
        if (!signal.aborted) this.#fail(error)
      }
      this.#announce()
      if (signal.aborted || Date.now() - started > 30_000) failures = 0
      if (!signal.aborted) await Promise.race([backoff(failures++), new Promise((resolve) => signal.addEventListener('abort', resolve))])
    }
  }

  /** Picks a registry that the caller may read, in case that is not the default one. */
  async #findHome() {
    if (this.#homeToken === sessionStorage.getItem('token')) return
    const [health, { registries }] = await Promise.all([api.json('/version/health'), api.json('/registries?consistency=stale')])
    this.#homeToken = sessionStorage.getItem('token')
    this.registries = registries
    const readable = this.registries.map((r) => r.registryId)
    this.#home = readable.includes(health.registryId) ? '' : readable[0] ?? ''
    this.defaultId = health.registryId
    this.homeId = this.#home || health.registryId
    this.open(this.#named)
    this.#announce()
  }

  /** Prompts for a token, and starts over with it: the page may hold data that the token may not read. */
  async signIn() {
    if (await api.newToken(sessionStorage.getItem('token'), '')) location.reload()
  }

  /** Loads the entities in display order, starting with a small page for a fast first paint. @param {AbortSignal} signal */
  async #load(signal) {
    const at = Date.now()
    const entities = this.entities.size > 0 ? new Map() : this.entities // a reload keeps the old ones visible
    let revision = 0
    for (const type of Object.keys(types)) {
      for (let after = ''; ;) {
        const few = entities.size < 50
        const page = await api.get('registry', { type, limit: few ? 50 : 1000, after })
        signal.throwIfAborted()
        for (const entity of page.entities) entities.set(entity.id, entity)
        if (few && entities.size >= 50) { // enough to fill the window
          this.#index = undefined
          this.dispatchEvent(new Event('change'))
        }
        revision ||= page.revision // #follow applies the changes made after the first page
        this.#latest = page.revision
        this.registryId = page.registryId
        if (!page.next) break
        after = page.next
      }
    }
    this.entities = entities
    this.#index = undefined
    this.#changed = new Map()
    this.#certain = new Set()
    this.revision = this.described = revision
    if (!api.stale) this.currentAt = at
    this.complete = true
    this.problem = ''
    this.#announce()
  }

  /** @param {import('./push-worker.js').Push} push */
  #receive(push) {
    if (push.type === 'opened') this.#start('revision', () => this.#checkRevision()) // for what happened before
    if (push.type === 'closed' && !document.hidden) this.check() // a stream ends when its node goes down
    if (push.type === 'event' && this.#pushed.length < maxCatchUp) this.#pushed.push(push.event)
    this.#wake()
  }

  /** Applies transactions in order, until the entities must be read again. @param {AbortSignal} signal */
  async #follow(signal) {
    signal.addEventListener('abort', () => this.#wake())
    this.#pushes.follow()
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
    for (const { entityId, oldVersion, newVersion } of transaction.changes) {
      const entity = this.entities.get(entityId)
      if (entity && newVersion && newVersion !== oldVersion) entity.currentVersion = newVersion
      else if (newVersion) edited.push(entityId)
      else this.#remove(entityId)
      this.#certain.add(entityId)
    }
    this.#note(transaction)
    if (edited.length > 50) this.complete = false
    else for (const id of edited) await this.#read(id, signal)
    if (transaction.kind === 'describe') this.described = transaction.revision
    this.revision = transaction.revision
    if (this.revision >= this.#check.revision) this.currentAt = Math.max(this.currentAt, this.#check.at)
    this.#announce()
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

  /** @param {Update} transaction */
  #note(transaction) {
    for (const { entityId } of transaction.changes) {
      if (transaction.revision > (this.#changed.get(entityId)?.revision ?? 0)) this.#changed.set(entityId, transaction)
    }
  }

  /** @type {Set<string>} */
  #wanted = new Set()
  #asking = false
  /** Returns the last transaction that changed an entity, or starts fetching it. @param {string} id */
  lastChange(id) {
    if (this.#certain.has(id)) return this.#changed.get(id)
    this.#wanted.add(id)
    if (this.complete && !this.problem) this.#ask()
  }

  /** Fetches the last transaction of each wanted entity in turn. */
  async #ask() {
    if (this.#asking) return
    this.#asking = true
    for (let id; (id = [...this.#wanted][0]);) {
      const certain = this.#certain
      const known = this.#changed.get(id) // most entities are as old as the registry, whose first transaction is long
      try {
        // Several, because reservations and hotfixes leave the current version alone.
        const { events } = await api.get('history', { entityId: id, last: 5, after: known?.revision })
        if (certain === this.#certain) events.forEach((/** @type {Update} */ event) => this.#note(event))
      } catch (error) {
        if (!(error instanceof APIError && error.rejected)) break
      }
      certain.add(id)
      this.#wanted.delete(id)
      this.#announce()
    }
    this.#asking = false
  }

  /** Refreshes the state of the cluster. The requests are independent: a node reports on its peers even without a quorum. */
  check() {
    this.#checkedAt = Date.now()
    this.#start('nodes', () => this.#checkNodes())
    this.#start('access', () => this.#checkAccess())
    this.#start('revision', () => this.#checkRevision())
  }

  #poll() {
    const closely = this.#watchesNodes || this.leaderless || this.nodes.length === 0
    if (Date.now() - this.#checkedAt >= checkEvery) return this.check()
    if (api.declined) return
    if (closely) this.#start('nodes', () => this.#checkNodes())
    this.#start('revision', () => this.#checkRevision())
  }

  /** Starts a check, unless the same one is still under way. @param {string} name @param {() => Promise<void>} check */
  async #start(name, check) {
    const { registry } = api
    const key = JSON.stringify([name, registry, sessionStorage.getItem('token')])
    if (this.#checking.has(key)) return
    this.#checking.add(key)
    try {
      await check()
    } catch (error) {
      if (registry === api.registry) this.#fail(error)
      if (name === 'revision') this.#start('nodes', () => this.#checkNodes()) // they may explain why
    }
    this.#checking.delete(key)
    this.#announce()
  }

  async #checkNodes() {
    const { nodes, ...cluster } = await api.json('/cluster').catch((error) => {
      this.nodes = []
      throw error
    })
    const restored = this.cluster.clusterId && this.cluster.clusterId !== cluster.clusterId
    if (restored) { // its revisions mean something else now
      this.complete = false
      this.#pushed = []
      this.#session.abort()
    }
    this.nodes = nodes
    this.cluster = cluster
    api.stale = this.leaderless
    if (this.leaderless) api.preferReady()
    if (Date.now() - this.#greetedAt >= checkEvery / 2) {
      this.#greetedAt = Date.now()
      api.greet()
    }
  }

  async #checkAccess() {
    const { registry } = api
    const access = await api.get('access').catch((error) => {
      if (error.code !== 'NOT_FOUND') throw error
      return { actor: '', allow: ['bump'] } // an older node cannot tell
    })
    if (registry !== api.registry) return
    this.access = access
    if (JSON.stringify(access) === this.#probedAccess) return
    // The rights do not tell whether they are limited to some registries, so ask for something that needs them all.
    this.administers = access.allow.includes('admin') && (await api.send('/cluster/trusts')).ok
    this.#probedAccess = JSON.stringify(access)
  }

  /** Compares the page's revision with the cluster's, to learn whether the data is current. */
  async #checkRevision() {
    const at = Date.now()
    const { registry } = api
    this.registries = (await api.json('/registries')).registries
    if (registry === api.registry && this.complete) {
      const listed = this.registries.find((r) => r.registryId === this.registryId)
      if (registry && !listed) throw new Error(`The registry ${registry} does not exist, or this token may not read it.`)
      const revision = listed?.revision ?? 0
      if (!api.stale) this.#check = { revision, at }
      if (this.revision >= revision) this.currentAt = Math.max(this.currentAt, this.#check.at)
      this.problem = ''
      this.#latest = Math.max(this.#latest, revision)
      this.#wake()
      this.#pushes.follow() // the page may have failed over to another node
    }
  }

  /** @param {unknown} error */
  #fail(error) {
    this.problem = /** @type {Error} */ (error).message
  }

  /** @type {{list: Entity[], names: string[], dependents: Map<string, string[]>, groups: Map<string | undefined, Entity[]>} | undefined} */
  #index
  /**
   * The entities sorted by id, their search keys, each one's children and dependents, and the members of each group.
   * The object is replaced whenever any of these change.
   */
  get index() {
    if (this.#index) return this.#index
    const list = [...this.entities.values()].sort((a, b) => (a.id < b.id ? -1 : 1))
    /** @type {Map<string, string[]>} */
    const dependents = new Map()
    const add = (/** @type {string | undefined} */ on, /** @type {string} */ id) => {
      if (!on) return
      const ids = dependents.get(on)
      if (ids) ids.push(id)
      else dependents.set(on, [id])
    }
    for (const { id, parentVersionId, dependsOn = [] } of list) {
      add(parentVersionId, id)
      for (const on of dependsOn) if (on.id !== parentVersionId) add(on.id, id)
    }
    const groups = Map.groupBy(list.filter((e) => e.group), (e) => e.group)
    this.#index = { list, names: list.map((e) => `${e.displayName} ${e.id}`.toLowerCase()), dependents, groups }
    return this.#index
  }

  #waiting = false
  #announced = 0
  #announce() {
    if (this.#waiting) return
    this.#waiting = true
    setTimeout(() => {
      this.#waiting = false
      this.#announced = performance.now()
      this.#wanted.clear() // rows that are still on the screen ask again
      this.dispatchEvent(new Event('change'))
    }, Math.max(0, this.#announced + 200 - performance.now()))
  }
}

export const store = new Store()
