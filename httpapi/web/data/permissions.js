// What the caller may do. This only decides which buttons the page offers; the cluster enforces the permissions.

import { api } from './api.js'

export class Permissions {
  /** Who the caller is, and the caller's permissions in the open registry. @type {{actor: string, allow: string[]} | undefined} */
  access
  /** Whether the caller is an administrator of the whole cluster, and not only of some registries. */
  administers = false
  /** The value of access, as JSON, for which administers was determined. */
  #probedAccess = ''

  async refresh() {
    const { registry } = api
    const access = await api.get('access')
    if (registry !== api.registry) return
    this.access = access
    if (JSON.stringify(access) === this.#probedAccess) return
    // The permissions do not tell whether they are limited to some registries, so ask for something that needs them all.
    this.administers = access.allow.includes('admin') && (await api.send('/cluster/trusts')).ok
    this.#probedAccess = JSON.stringify(access)
  }

  /**
   * Reports whether the caller has a permission for an entity, or for any entity if none is given.
   * @param {'bump' | 'write'} verb @param {string} [id]
   */
  allows(verb, id) {
    const grants = (this.access?.allow ?? []).filter((grant) => grant === 'admin' || grant.startsWith(verb))
    const globs = grants.map((grant) => /:(.+)/.exec(grant)?.[1] ?? '*')
    const patterns = globs.map((glob) => new RegExp(`^${glob.replace(/[^\w*?]/g, '\\$&').replaceAll('?', '.').replace(/\*+/g, '.*')}$`))
    return patterns.some((pattern) => !id || pattern.test(id))
  }
}
