// The entities by type, with a search.

import { types } from '../data/entities.js'
import { ownersOfIds, matcher, wholeValueHint } from '../data/search.js'
import { store } from '../data/store.js'
import { el, entities, entityLink, href, patch, when } from '../parts/dom.js'
import { List, versionCell } from '../parts/list.js'
import { View } from '../parts/view.js'

/** @typedef {import('../data/entities.js').Entity} Entity */

/** @extends {View<void>} */
export class Registry extends View {
  /**
   * The cached search result and its inputs. hidden counts the matches that have displayInUi: false.
   * @type {{index?: unknown, query?: unknown, inputs?: string, hidden: number,
   *   groups: {type: string, title: string, entities: Entity[]}[]}}
   */
  #found = { hidden: 0, groups: [] }
  #title = el('div', { class: 'title' })
  #filters = el('div', { class: 'choice', role: 'group', 'aria-label': 'Filter' })
  #tools = el('div', { class: 'tools' })
  /** A string is a heading. @type {List<Entity | string>} */
  #list = new List('Entities', ['Name', 'Version', 'Labels', 'Parent', 'Dependents', 'Changed'],
    (item) => this.#summary(item), (summary) => this.#row(summary))
  #count = el('p', { class: 'quiet', role: 'status' })
  #whyEmpty = el('div', { class: 'empty' })
  /** Whether the last render had all entities. */
  #wasComplete = false

  constructor() {
    super()
    const search = this.input('q', { type: 'search', placeholder: 'Filter by name, id or label', 'aria-label': 'Filter by name, id or label' })
    search.addEventListener('keydown', (event) => event.key === 'ArrowDown' && this.#list.enter())
    this.#tools.append(search, this.#count, this.#filters)
    this.append(this.#title, this.#tools, this.#whyEmpty, this.#list)
  }

  /** Searches again if the query or what it is about has changed. */
  #find() {
    const { q = '' } = this.query
    const inputs = JSON.stringify([ownersOfIds(q), /\S@/.test(q) && store.revision]) // a bump keeps the index
    if (this.#found.index !== store.index || this.#found.query !== this.query || this.#found.inputs !== inputs) {
      const matches = matcher(q)
      const all = { type: '', title: 'All', entities: /** @type {Entity[]} */ ([]) }
      const groups = new Map([['', all]])
      for (const [type, title] of Object.entries(types)) groups.set(type, { type, title, entities: [] })
      const used = new Set()
      let hidden = 0
      store.index.list.forEach((entity, i) => { // once for all types, because there can be 100,000
        used.add(entity.type)
        if (!matches(entity, entity.currentVersion, store.index.names[i])) return
        if (!entity.displayInUi) hidden++
        if (entity.displayInUi || this.query.hidden) {
          all.entities.push(entity)
          groups.get(entity.type)?.entities.push(entity)
        }
      })
      this.#found = { index: store.index, query: this.query, inputs, hidden, groups: [...groups.values()].filter(({ type }) => !type || used.has(type)) }
    }
    return this.#found
  }

  render() {
    // After Back from another registry, the rows stay until the store has this one again, and so do
    // the scroll position and the focus.
    if (this.#wasComplete && !store.complete && !store.problem) return
    this.#wasComplete = store.complete
    const { groups, hidden } = this.#find()
    const type = this.query.type ?? ''
    const shown = groups.slice(1).filter((group) => group.entities.length > 0 && (!type || group.type === type))
    const toggle = () => this.set({ hidden: this.query.hidden ? '' : 'true' })
    const mixed = groups.length > 2 || type !== '' // a single type needs neither filters nor a heading
    const empty = store.complete && store.entities.size === 0
    const hiding = this.query.hidden ? 'Hide them' : 'Show them'
    patch(this.#title, el('h2', {}, 'Entities'),
      hidden > 0 && el('small', { id: 'hidden' }, `${hidden.toLocaleString('en')} ${hidden === 1 ? 'is' : 'are'} marked as hidden. `,
        el('button', { class: 'more', onclick: toggle }, hiding)),
      !empty && el('div', { class: 'actions' },
        store.mayWrite() && el('a', { class: 'button', href: href('edit') }, 'New entity'),
        store.mayBump() && el('a', { class: 'button', href: href('bump') }, 'Bump')))
    this.#tools.hidden = empty
    patch(this.#filters, mixed && groups.map((group) =>
      el('button', { 'aria-pressed': String(group.type === type), onclick: () => this.set({ type: group.type }) },
        group.title, el('span', {}, group.entities.length))))
    patch(this.#count, store.complete && entities(shown.reduce((sum, group) => sum + group.entities.length, 0)))
    patch(this.#whyEmpty, shown.length === 0 && whyEmpty(hidden, this.query.q))
    if (this.dirty()) {
      this.classList.toggle('flat', !store.index.list.some((e) => e.parentVersionId))
      this.classList.toggle('no-labels', !store.index.list.some((e) => e.labels))
      this.classList.toggle('no-cascades', store.index.dependents.size === 0)
    }
    this.#list.show(shown.flatMap((group) => (mixed ? [group.title, ...group.entities] : group.entities)))
  }

  /** What the row of an entity shows. @param {Entity | string} item */
  #summary(item) {
    if (typeof item === 'string') return [`type ${item}`, item]
    const { id, displayName, currentVersion, parentVersionId, scheme, group, labels = {} } = item
    const change = store.lastChange(id)
    const versioning = [scheme?.split(':')[0], group && `group ${group}`].filter(Boolean).join(', ')
    return [id, displayName, currentVersion, versioning, store.entities.get(parentVersionId ?? '')?.displayName,
      store.index.dependents.get(id)?.length, change?.timestamp, change?.actor, Object.entries(labels).map((label) => label.join('='))]
  }

  /** @param {any[]} summary */
  #row([id, name, version, versioning, parent, dependents, time, actor, labels]) {
    if (!version) return el('tr', { class: 'group' }, el('th', { scope: 'rowgroup' }, name))
    const moved = Date.now() - time < 3000 // starts an animation; the cell's id restarts it for each new version
    const cell = versionCell(moved ? 'version moved' : 'version', version, versioning && el('small', {}, versioning))
    cell.id = `${id} ${version}`
    return el('tr', {},
      el('th', { scope: 'row' }, entityLink(id, name)), cell,
      el('td', { class: 'labels' }, el('div', {}, labels.map((/** @type {string} */ label) => [el('bdi', {}, label), ' ']))),
      el('td', { class: 'parent' }, parent), el('td', { class: 'dependents' }, dependents),
      el('td', { class: 'changed' }, time && [when(time), el('small', {}, actor)]))
  }
}
customElements.define('tes-registry', Registry)

/** Says why the list has no rows. @param {number} hidden the number of hidden entities that match */
function whyEmpty(hidden, filter = '') {
  if (!store.complete) return store.problem || 'Loading…'
  const hint = [wholeValueHint(filter), 'The search at the top covers all registries and earlier versions.']
  if (store.entities.size > 0) return ['Nothing ', hidden > 0 && 'but hidden entities ', 'matches in this registry. ', hint]
  return el('div', { class: 'welcome' },
    el('p', {}, el('strong', {}, store.isMissing ? 'This registry does not exist. Unless it was deleted, its first entity creates it.' : 'This registry is empty.'),
      ' An entity is anything that has a version: a product, a service, a library.'),
    store.mayWrite() && [
      el('a', { class: 'button main', href: href('edit') }, 'Create the first entity'),
      el('small', {}, 'To fill it from a checkout instead, run ', el('code', {}, 'tesd scan | tesd apply -'))])
}
