// One entity: its versions by release line, and its neighbors in the dependency graph.

import { api } from '../data/api.js'
import { isComponent, releaseAt } from '../data/products.js'
import { identify } from '../data/renames.js'
import { hasLines, lineOf } from '../data/schemes.js'
import { store } from '../data/store.js'
import { dependentBox, dependentsOf, isBehind, requirementBox, requirementsOf } from '../parts/dependencies.js'
import { columns, el, entityLink, href, labelList, patch, tag } from '../parts/dom.js'
import { releaseCells, releaseColumns, renameNotice } from '../parts/releases.js'
import { ownerOf, ownerText } from '../parts/source.js'
import { View } from '../parts/view.js'

/** @typedef {import('../data/entities.js').Entity} Entity */
/** @typedef {import('../parts/releases.js').Release} Release */

const pageSize = 200

/**
 * @typedef {{releases: Release[], next?: string}} Versions
 * @typedef {{requirements: import('../parts/dependencies.js').Dependent[], dependents: import('../parts/dependencies.js').Dependent[]}} Packages
 * @typedef {Versions & Packages & {identity: import('../data/renames.js').Identity, owner?: import('../parts/source.js').Owner}} Data
 */

/** @extends {View<Data>} */
export class EntityView extends View {
  showsNotes = true
  #head = el('div', { class: 'head' })
  #versions = el('div')
  #graph = el('aside', { 'aria-label': 'Dependencies', tabindex: -1 })
  #maxNeighbors = 6

  constructor() {
    super()
    const search = this.input('version', { type: 'search', placeholder: 'Find a version', 'aria-label': 'Find a version' })
    search.oninput = () => this.set({ version: search.value.trim(), page: '' }, { keepData: true }) // the rest of the view stays
    this.append(this.#head, el('section', { 'aria-label': 'Versions' }, search, this.status, this.#versions), this.#graph)
  }

  get across() {
    return true // dependents can be in any registry
  }

  async load() {
    const entityId = this.query.entity ?? ''
    const identity = await identify(entityId)
    const [versions, packages, owner] = await Promise.all([this.#loadVersions(), this.#loadPackages(identity), ownerOf(entityId)])
    return { ...versions, ...packages, identity, owner }
  }

  /**
   * Loads the requirements and the dependents that manifests and contents declare.
   * @param {Data['identity']} identity @returns {Promise<Packages>}
   */
  async #loadPackages({ id: entityId, entity }) {
    if (!entity) return { requirements: [], dependents: [] }
    const [{ registryId }, current] = await Promise.all([api.get('registry', { limit: 1 }), releaseAt(`${entityId}@${entity.currentVersion}`)])
    const required = (current?.requires ?? []).map((p) => p.name)
    const [requirements, dependents] = await Promise.all([requirementsOf(registryId, entityId, required), dependentsOf(registryId, entityId)])
    return { requirements, dependents }
  }

  /** @returns {Promise<Versions>} */
  #loadVersions() {
    const { entity: entityId, page: after, version = '' } = this.query
    const prefix = version.startsWith(`${entityId}@`) ? version.slice(`${entityId}@`.length) : version
    return api.get('releases', { entityId, prefix, state: 'all', details: true, previous: true, limit: pageSize, after })
  }

  render() {
    const id = this.query.entity ?? ''
    const entity = store.entities.get(id)
    const { owner, identity } = this.data ?? {}
    const renamedTo = identity?.id !== id && identity?.id
    const isMissing = identity && !identity.entity && !renamedTo // the store can lag behind a creation
    const formerly = !renamedTo && identity?.formerIds.join(', ')
    patch(this.#head,
      el('div', { class: 'title' }, el('h2', {}, store.name(id)), el('span', { class: 'current' }, entity?.currentVersion),
        el('div', { class: 'actions' }, // the ids keep the focus on a link while others appear
          entity && this.#mayBump(entity) && el('a', { id: 'bump', class: 'button main', href: href('bump', { entity: id }) }, 'Bump…'),
          entity && store.mayWrite(id) && el('a', { id: 'edit', class: 'button', href: href('edit', { entity: id }) }, 'Edit'),
          entity && store.mayWrite() && el('a', { id: 'add-child', class: 'button', href: href('edit', { parent: id }) }, 'Add a child'),
          entity && el('a', { id: 'moves', class: 'button', href: href('graph', { entity: id }) }, 'What moves with it'),
          el('a', { class: 'button', href: href('history', { entity: id }) }, 'History'))),
      el('p', { class: 'summary quiet' }, id !== store.name(id) && el('span', {}, id),
        entity ? [tag(entity.scheme ?? 'semver'), tag(entity.group && `group ${entity.group}`)] : tag(isMissing && 'not in the registry'),
        formerly && el('span', {}, `formerly ${formerly}`),
        entity?.description && el('bdi', {}, entity.description)),
      renamedTo && renameNotice(renamedTo),
      entity?.labels && labelList(entity.labels),
      owner && el('p', { class: 'owner' }, ownerText(owner)))
    patch(this.#versions, this.#table(entity))
    this.#graph.hidden = !entity
    patch(this.#graph, entity && this.#neighbors(entity))
  }

  /** An entity that belongs to a repository gets its versions from there. @param {Entity} entity */
  #mayBump(entity) {
    return this.data !== undefined && !this.data.owner && store.mayBump([entity.id])
  }

  /** @param {Entity} [entity] */
  #table(entity) {
    const schemeKnown = entity || store.complete
    if (!this.data || !schemeKnown) return undefined
    const { releases, next } = this.data
    const lines = Map.groupBy(releases, (r) => lineOf(r.version, entity))
    const hotfix = (/** @type {string} */ line, /** @type {Release[]} */ versions) =>
      entity && hasLines(entity) && line !== lineOf(entity.currentVersion, entity) && this.#mayBump(entity) &&
      versions.some((r) => r.state === 'released' && /^v?[\d.]+$/.test(r.version)) &&
      el('a', { href: href('bump', { entity: entity.id, from: line }), 'aria-label': `New hotfix for ${line}` }, 'New hotfix…')
    return [
      lines.size === 0 ? el('p', { class: 'empty' }, 'No versions match.')
        : el('table', { class: 'releases' }, columns(...releaseColumns), Array.from(lines, ([line, versions]) => el('tbody', { id: `line-${line}` },
          line && el('tr', { class: 'line' }, el('th', { scope: 'rowgroup', colspan: 4 }, line), el('td', { class: 'links' }, hotfix(line, versions))),
          versions.map((r) => el('tr', { id: `version-${r.version}` }, releaseCells(r, this.query.entity)))))),
      this.pager(next),
    ]
  }

  /** Draws the entity between what it depends on and what depends on it, and lists its contents and products. @param {Entity} entity */
  #neighbors(entity) {
    /** @param {Iterable<string | undefined>} ids */
    const known = (ids) => [...new Set(ids)].flatMap((id) => store.entities.get(id ?? '') ?? [])
    /** @param {Entity} dependent @param {Entity} on @param {string} kin */
    const edge = (dependent, on, kin) =>
      (dependent.parentVersionId !== on.id ? '' : dependent.updateStrategy === 'linked-to-parent' ? kin : `${kin}, not linked`)
    const box = (/** @type {Entity} */ e, note = '') =>
      [el('div', {}, entityLink(e.id, e.displayName)[0], note && el('small', {}, note)), el('span', {}, e.currentVersion)]
    const expand = () => {
      this.#maxNeighbors *= 20
      this.render()
    }
    /** @param {string} kind @param {string} title @param {(() => unknown)[]} boxes @param {string} [note] */
    const list = (kind, title, boxes, note) => boxes.length > 0 && el('div', { class: kind }, el('h3', {}, title), el('ul', {},
      boxes.slice(0, this.#maxNeighbors).map((content) => el('li', { class: 'box' }, content())),
      boxes.length > this.#maxNeighbors && el('li', { class: 'box' }, el('button', { onclick: expand }, `${boxes.length - this.#maxNeighbors} more`))),
    note && el('p', { class: 'quiet' }, note))
    /** @param {Packages['dependents']} [all] */
    const separatePins = (all = []) => [all.filter((r) => !isComponent(r)), all.filter(isComponent)]
    const [requirements, components] = separatePins(this.data?.requirements)
    const [dependents, products] = separatePins(this.data?.dependents)
    const upstream = [
      ...known([entity.parentVersionId, ...(entity.dependsOn ?? []).map((d) => d.id)]).map((e) => () => box(e, edge(entity, e, 'parent'))),
      ...requirements.map((r) => () => requirementBox(r))]
    const downstream = [
      ...dependents.map((d) => () => dependentBox(d)),
      ...known(store.index.dependents.get(entity.id) ?? []).map((e) => () => box(e, edge(e, entity, 'child')))]
    const behind = dependents.filter(isBehind).length
    const group = store.index.groups.get(entity.group)?.filter((e) => e !== entity) ?? []
    return [
      list('upstream', 'Depends on', upstream),
      upstream.length + downstream.length > 0 ? el('div', { class: 'box self' }, box(entity))
        : el('p', { class: 'quiet' }, this.data && store.complete ? 'No dependencies or dependents.' : 'Loading…'),
      list('downstream', behind > 0 ? `Dependents, ${behind} behind` : 'Dependents', downstream),
      list('components', 'Contains', components.map((r) => () => requirementBox(r))),
      list('products', 'Contained in', products.map((d) => () => dependentBox(d)),
        'Only the current version of each product. The page of a version lists all that contain it.'),
      list('peers', 'Shares its version with', group.map((e) => () => box(e))),
    ]
  }
}
customElements.define('tes-entity', EntityView)
