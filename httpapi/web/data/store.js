// The store is where views find what the page knows. It chooses the registry, decides when its parts are refreshed, and
// announces their changes. The parts are in replica.js, cluster.js and permissions.js, which also describe the fields.

import { api, APIError, backoff } from './api.js'
import { Cluster } from './cluster.js'
import { Names } from './names.js'
import { Permissions } from './permissions.js'
import { Pushes } from './push.js'
import { LatestIds } from './renames.js'
import { Replica } from './replica.js'

const pollEvery = 2000 // milliseconds between two requests for the revisions of all registries
const checkEvery = 10_000 // milliseconds between two checks of a healthy cluster

/** Dispatches "change" events, at most five times a second. */
class Store extends EventTarget {
  #replica = new Replica(() => this.#announce())
  #cluster = new Cluster()
  #permissions = new Permissions()
  #latestIds = new LatestIds(() => this.#announce())
  #names = new Names(() => this.#announce())
  #pushes = new Pushes((push) => this.#receive(push))

  /** @type {{registryId: string, revision: number, entities: number, frozen?: boolean, frozenReason?: string}[]} */
  registries = []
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

  /** Why the data could not be refreshed, or "". */
  problem = ''
  /** Whether the cluster has refused the request, so that waiting does not help. */
  isRefused = false
  /** Whether that problem is a refusal to serve a caller without a token. */
  #wasAnonymous = false
  #checkedAt = 0
  #watchesNodes = false
  /** The checks that are under way. @type {Set<string>} */
  #checking = new Set()
  /** Ends when the page switches registry. */
  #session = new AbortController()
  /** Whether a "change" event is scheduled. */
  #waiting = false
  #announcedAt = 0

  get entities() {
    return this.#replica.entities
  }

  get index() {
    return this.#replica.index
  }

  get registryId() {
    return this.#replica.registryId
  }

  get revision() {
    return this.#replica.revision
  }

  /** Why the open registry is frozen, or undefined if it is not. A freeze is not a transaction, so the revision does not show it. */
  get freeze() {
    const { frozen, frozenReason = '' } = this.registries.find((r) => r.registryId === this.registryId) ?? {}
    return frozen ? frozenReason : undefined
  }

  get amended() {
    return this.#replica.amended
  }

  get namesGeneration() {
    return this.#names.generation
  }

  get complete() {
    return this.#replica.complete
  }

  get currentAt() {
    return this.#replica.currentAt
  }

  get nodes() {
    return this.#cluster.nodes
  }

  get cluster() {
    return this.#cluster.status
  }

  get leaderless() {
    return this.#cluster.leaderless
  }

  get access() {
    return this.#permissions.access
  }

  /** Whether the open registry has yet to be created, or was deleted before the page opened it. */
  get isMissing() {
    return this.complete && this.revision === 0 && this.registryId !== this.defaultId
  }

  /** Whether the page cannot show anything until the user signs in. */
  get needsToken() {
    return this.problem !== '' && this.#wasAnonymous
  }

  get administers() {
    return this.#permissions.administers
  }

  /** Switches to the registry that the URL names. @param {string} named */
  open(named) {
    this.#named = named
    const registry = named || this.#home
    if (registry === api.registry) return
    api.registry = registry
    this.#replica.clear()
    this.#permissions.access = undefined
    this.problem = ''
    this.#session.abort()
  }

  /** Reports whether the caller may bump the given entities and their groups, or any entity if none is given. @param {string[]} ids */
  mayBump(ids = []) {
    const groups = new Set(ids.flatMap((id) => this.entities.get(id)?.group ?? []))
    const members = groups.size > 0 ? this.index.list.filter((e) => groups.has(e.group ?? '')).map((e) => e.id) : []
    const allows = (/** @type {string} */ id) => this.#permissions.allows('bump', id)
    // A reservation or a transaction may name a former id. The cluster then also accepts the permission for the current one.
    return this.#permissions.allows('bump') && [...ids, ...members].every((id) => allows(id) || allows(this.latestId(id) ?? id))
  }

  /** Reports whether the caller may create, edit and delete an entity, or any entity if none is given. @param {string} [id] */
  mayWrite(id) {
    return this.#permissions.allows('write', id)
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

  /** Returns the display name of an entity in any registry, or its id while that is fetched. @param {string} registryId @param {string} id */
  nameIn(registryId, id) {
    if (registryId === (api.registry || this.homeId)) return this.name(id)
    return this.#names.get(this.registries.find((r) => r.registryId === registryId), id)
  }

  /** Returns the id that an entity has now, or starts fetching it. An id that leads to no entity is returned unchanged. @param {string} id */
  latestId(id) {
    if (this.entities.has(id)) return id
    return this.complete ? this.#latestIds.get(id, this.index) : undefined
  }

  /** Returns the entity with an id, or else those with that name. @param {string} text */
  find(text) {
    const entity = this.entities.get(text)
    if (entity) return [entity]
    return this.complete && text ? this.index.list.filter((e) => e.displayName.toLowerCase() === text.toLowerCase()) : []
  }

  /** Returns the last transaction that changed an entity, or starts fetching it. @param {string} id */
  lastChange(id) {
    const { lastChanges } = this.#replica
    const change = lastChanges.get(id)
    if (!change && this.complete && !this.problem) lastChanges.fetchWanted()
    return change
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
        this.#pushes.follow()
        await this.#replica.follow(signal)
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
    const { declined } = api
    if (await api.newToken(sessionStorage.getItem('token'), '')) location.reload()
    api.declined = declined // no request has needed this token
  }

  /** @param {AbortSignal} signal */
  async #load(signal) {
    await this.#replica.load(signal, () => this.dispatchEvent(new Event('change')))
    this.problem = ''
    this.#announce()
  }

  /** @param {import('./push-worker.js').Push} push */
  #receive(push) {
    if (push.type === 'opened') this.#start('revision', () => this.#checkRevision()) // for what happened before
    if (push.type === 'closed' && !document.hidden) this.check() // a stream ends when its node goes down
    if (push.type === 'event') this.#replica.receive(push.event)
  }

  /** Refreshes the state of the cluster. The requests are independent: a node reports on its peers even without a quorum. */
  check() {
    this.#checkedAt = Date.now()
    this.#start('nodes', () => this.#cluster.refresh())
    this.#start('access', () => this.#permissions.refresh())
    this.#start('revision', () => this.#checkRevision())
  }

  #poll() {
    const closely = this.#watchesNodes || this.leaderless || this.nodes.length === 0
    if (Date.now() - this.#checkedAt >= checkEvery) return this.check()
    if (api.declined) return
    if (closely) this.#start('nodes', () => this.#cluster.refresh())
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
      if (name === 'revision') this.#start('nodes', () => this.#cluster.refresh()) // they may explain why
    }
    this.#checking.delete(key)
    this.#announce()
  }

  /** Compares the page's revision with the cluster's, to learn whether the data is current. */
  async #checkRevision() {
    const at = Date.now()
    const { registry } = api
    this.registries = (await api.json('/registries')).registries
    if (registry === api.registry && this.complete) {
      const listed = this.registries.find((r) => r.registryId === this.registryId)
      if (registry && !listed && this.revision > 0) throw new Error(`The registry ${registry} does not exist, or this token is not allowed to read it.`)
      this.#replica.observe(listed?.revision ?? 0, at)
      this.problem = ''
      this.#pushes.follow() // the page may have failed over to another node
    }
  }

  /** @param {unknown} error */
  #fail(error) {
    this.problem = /** @type {Error} */ (error).message
    this.isRefused = error instanceof APIError && error.rejected
    this.#wasAnonymous = error instanceof APIError && error.code === 'UNAUTHENTICATED' && !sessionStorage.getItem('token')
  }

  #announce() {
    if (this.#waiting) return
    this.#waiting = true
    setTimeout(() => {
      this.#waiting = false
      this.#announcedAt = performance.now()
      this.#replica.lastChanges.clearWanted() // rows that are still on the screen ask again
      this.dispatchEvent(new Event('change'))
    }, Math.max(0, this.#announcedAt + 200 - performance.now()))
  }
}

export const store = new Store()
