// One entity: its versions by release line, and its neighbours in the dependency graph.

import { api, APIError } from './api.js'
import { columns, el, entityLink, href, patch, tag } from './dom.js'
import { releaseCells, releaseColumns } from './releases.js'
import { hasLines, lineOf } from './schemes.js'
import { store } from './store.js'
import { View } from './view.js'

/** @typedef {import('./store.js').Entity} Entity */
/** @typedef {import('./releases.js').Release} Release */

const pageSize = 200

/** @typedef {{releases: Release[], next?: string, below: Release[]}} Data below starts the next page */

/** @extends {View<Data>} */
export class EntityView extends View {
  #head = el('div', { class: 'head' })
  #versions = el('div')
  #graph = el('aside', { 'aria-label': 'Dependencies', tabindex: -1 })
  #maxNeighbours = 6

  constructor() {
    super()
    const search = this.input('version', { type: 'search', placeholder: 'Find a version', 'aria-label': 'Find a version' })
    this.append(this.#head, el('section', { 'aria-label': 'Versions' }, search, this.status, this.#versions), this.#graph)
  }

  async load() {
    const { entity: entityId, page, version } = this.query
    const { releases, next } = await api.get('releases', { entityId, state: 'all', limit: pageSize, after: page })
    if (!next) return { releases, below: [] }
    if (version && !releases.some((/** @type {Release} */ r) => r.version === version)) { // it may be on a later page
      const exact = await api.get('releases', { entityId, version, state: 'all' }).catch((error) => {
        if (!(error instanceof APIError && error.rejected)) throw error // else the text is only the start of a version
      })
      if (exact?.releases.length > 0) return { releases: exact.releases, below: [] }
    }
    return { releases, next, below: (await api.get('releases', { entityId, limit: 1, after: next })).releases }
  }

  render() {
    const id = this.query.entity ?? ''
    const entity = store.entities.get(id)
    patch(this.#head,
      el('div', { class: 'title' }, el('h2', {}, store.name(id)), el('span', { class: 'current' }, entity?.currentVersion),
        el('div', { class: 'actions' },
          entity && store.mayBump([id]) && el('a', { class: 'button main', href: href('bump', { entity: id }) }, 'Bump'),
          el('a', { class: 'button', href: href('history', { entity: id }) }, 'History'))),
      el('p', { class: 'summary quiet' }, id !== store.name(id) && el('span', {}, id),
        entity ? [tag(entity.scheme ?? 'semver'), tag(entity.group && `group ${entity.group}`)] : tag(store.complete && 'not in the registry'),
        entity?.description && el('bdi', {}, entity.description)))
    patch(this.#versions, this.#table(entity))
    this.#graph.hidden = !entity
    patch(this.#graph, entity && this.#neighbours(entity))
  }

  /** @param {Entity} [entity] */
  #table(entity) {
    if (!this.data) return undefined
    const { releases, next, below } = this.data
    const released = [...releases, ...below].filter((r) => r.state === 'released')
    // The next lower version may be a hotfix that came later.
    const previous = (/** @type {Release} */ r) => released.slice(released.indexOf(r) + 1).find((lower) => lower.revision < r.revision)
    const lines = Map.groupBy(releases.filter((r) => r.version.startsWith(this.query.version ?? '')), (r) => lineOf(r.version, entity))
    const hotfix = (/** @type {string} */ line, /** @type {Release[]} */ versions) =>
      entity && hasLines(entity) && line !== lineOf(entity.currentVersion, entity) && store.mayBump([entity.id]) &&
      versions.some((r) => r.state === 'released' && /^v?[\d.]+$/.test(r.version)) &&
      el('a', { href: href('bump', { entity: entity.id, from: line }), 'aria-label': `Hotfix for ${line}` }, 'Hotfix')
    return [
      lines.size === 0 ? el('p', { class: 'empty' }, 'No versions match.')
        : el('table', { class: 'releases' }, columns(...releaseColumns), Array.from(lines, ([line, versions]) => el('tbody', { id: `line-${line}` },
          line && el('tr', { class: 'line' }, el('th', { scope: 'rowgroup', colspan: 4 }, line), el('td', { class: 'links' }, hotfix(line, versions))),
          versions.map((r) => el('tr', { id: `version-${r.version}` }, releaseCells(r, previous(r))))))),
      next && el('div', { class: 'actions pager' }, el('a', { class: 'button', href: this.href({ page: next }) }, 'Older')),
    ]
  }

  /** Draws the entity between what it depends on and what depends on it. @param {Entity} entity */
  #neighbours(entity) {
    /** @param {Iterable<string | undefined>} ids */
    const known = (ids) => [...new Set(ids)].flatMap((id) => store.entities.get(id ?? '') ?? [])
    /** @param {Entity} dependent @param {Entity} on @param {string} kin */
    const edge = (dependent, on, kin) =>
      (dependent.parentVersionId !== on.id ? '' : dependent.updateStrategy === 'linked-to-parent' ? kin : `${kin}, not linked`)
    const box = (/** @type {Entity} */ e, note = '') =>
      [el('div', {}, entityLink(e.id, e.displayName)[0], note && el('small', {}, note)), el('span', {}, e.currentVersion)]
    const expand = () => {
      this.#maxNeighbours *= 20
      this.render()
    }
    /** @param {string} kind @param {string} title @param {Entity[]} all @param {(e: Entity) => string} note */
    const list = (kind, title, all, note) => all.length > 0 && el('div', { class: kind }, el('h3', {}, title), el('ul', {},
      all.slice(0, this.#maxNeighbours).map((e) => el('li', { class: 'box' }, box(e, note(e)))),
      all.length > this.#maxNeighbours && el('li', { class: 'box' }, el('button', { onclick: expand }, `${all.length - this.#maxNeighbours} more`))))
    const upstream = known([entity.parentVersionId, ...(entity.dependsOn ?? []).map((d) => d.id)])
    const downstream = known(store.index.dependents.get(entity.id) ?? [])
    const group = entity.group ? store.index.list.filter((e) => e.group === entity.group && e !== entity) : []
    return [
      list('upstream', 'Depends on', upstream, (e) => edge(entity, e, 'parent')),
      upstream.length + downstream.length > 0 ? el('div', { class: 'box self' }, box(entity))
        : el('p', { class: 'quiet' }, 'No dependencies or dependents.'),
      list('downstream', 'Dependents', downstream, (e) => edge(e, entity, 'child')),
      list('peers', 'Shares its version with', group, () => ''),
    ]
  }
}
customElements.define('tes-entity', EntityView)
