// The entities by type, with search, and the details of one of them.

import { href, el, patch, when } from './dom.js'
import { List } from './list.js'
import { store, types } from './store.js'

/** @typedef {import('./store.js').Entity} Entity */

export class Registry extends HTMLElement {
  #query = new URLSearchParams()
  /** What the search has found, and for what that holds. */
  #found = { index: /** @type {unknown} */ (undefined), text: '', groups: /** @type {{type: string, title: string, entities: Entity[]}[]} */ ([]) }
  #search = el('input', {
    type: 'search', placeholder: 'Search by name or id', 'aria-label': 'Search', 'aria-keyshortcuts': '/',
    oninput: () => this.#change({ q: this.#search.value }),
  })
  #filters = el('div', { class: 'choice', role: 'group', 'aria-label': 'Type' })
  /** A text is the title of the entities below it. @type {List<Entity | string>} */
  #list = new List('Entities', ['Name', 'Version', 'Parent', 'Dependents', 'Changed'], (item) => this.#summary(item), (summary) => this.#row(summary))
  #count = el('p', { role: 'status' })
  #details = el('aside', { 'aria-label': 'Details' })
  #update = () => this.update()

  connectedCallback() {
    this.append(el('div', { class: 'tools' }, this.#search, this.#filters),
      el('div', { class: 'split' }, el('div', {}, this.#count, this.#list), this.#details))
    store.addEventListener('change', this.#update)
    this.#list.onclick = (/** @type {MouseEvent} */ event) => {
      const link = /** @type {HTMLElement} */ (event.target).closest('a')
      if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return
      event.preventDefault()
      location.hash = this.#href({ entity: new URLSearchParams(link.hash.split('?')[1]).get('entity') ?? '' }) // keeps the search
    }
    this.onkeydown = (/** @type {KeyboardEvent} */ event) => {
      if (event.key === 'Escape' && this.#query.get('entity')) this.#change({ entity: '' })
      if (event.key === 'ArrowDown' && event.target === this.#search) this.#list.enter()
    }
  }

  disconnectedCallback() {
    store.removeEventListener('change', this.#update)
  }

  /** @param {URLSearchParams} query of the address */
  show(query) {
    this.#query = query
    if (this.#search.value !== (query.get('q') ?? '')) this.#search.value = query.get('q') ?? ''
    this.update()
  }

  /** The address of this view with other parameters. @param {Record<string, string>} parameters */
  #href(parameters) {
    return href('registry', { ...Object.fromEntries(this.#query), ...parameters })
  }

  /** @param {Record<string, string>} parameters */
  #change(parameters) {
    history.replaceState(null, '', this.#href(parameters))
    if (!('entity' in parameters)) scrollTo(0, 0)
    this.show(new URLSearchParams(location.hash.split('?')[1]))
  }

  /** Searches again if the text or the names have changed. */
  #find() {
    const text = (this.#query.get('q') ?? '').toLowerCase()
    if (this.#found.index !== store.index || this.#found.text !== text) {
      const words = text.split(/\s+/)
      const { list, names } = store.index
      const all = { type: '', title: 'All', entities: /** @type {Entity[]} */ ([]) }
      const groups = new Map([['', all]])
      for (const [type, title] of Object.entries(types)) groups.set(type, { type, title, entities: [] })
      const used = new Set()
      list.forEach((entity, i) => { // once for all types, because there can be 100,000
        used.add(entity.type)
        if (words.every((word) => names[i].includes(word))) {
          all.entities.push(entity)
          groups.get(entity.type)?.entities.push(entity)
        }
      })
      this.#found = { index: store.index, text, groups: [...groups.values()].filter(({ type }) => !type || used.has(type)) }
    }
    return this.#found.groups
  }

  update() {
    const groups = this.#find()
    const type = this.#query.get('type') ?? ''
    const shown = groups.slice(1).filter((group) => group.entities.length > 0 && (!type || group.type === type))
    this.#filters.hidden = groups.length === 1
    patch(this.#filters, groups.map((group) =>
      el('button', { 'aria-pressed': String(group.type === type), onclick: () => this.#change({ type: group.type }) },
        group.title, el('span', {}, group.entities.length))))
    this.#count.className = shown.length > 0 ? 'unseen' : 'empty'
    patch(this.#count, shown.length > 0 ? `${shown.reduce((sum, group) => sum + group.entities.length, 0)} entities`
      : !store.complete ? store.problem || 'Loading …'
        : store.entities.size > 0 ? 'Nothing matches.'
          : ['This registry is empty. To fill it from a checkout, run ', el('code', {}, 'tesd scan | tesd apply -')])
    this.#list.hidden = shown.length === 0
    this.#list.show(shown.flatMap((group) => [group.title, ...group.entities]))
    const entity = store.entities.get(this.#query.get('entity') ?? '')
    this.#details.hidden = !entity
    if (entity) patch(this.#details, this.#describe(entity))
  }

  /** What the row of an entity shows. @param {Entity | string} item */
  #summary(item) {
    if (typeof item === 'string') return [`type ${item}`, item]
    const { id, displayName, currentVersion, parentVersionId } = item
    const change = store.lastChange(id)
    return [id, displayName, currentVersion, store.entities.get(parentVersionId ?? '')?.displayName,
      store.index.dependents.get(id)?.length, change?.timestamp, change?.actor, this.#query.get('entity') === id]
  }

  /** @param {any[]} summary */
  #row([id, name, version, parent, dependents, time, actor, selected]) {
    if (!version) return el('tr', { class: 'group' }, el('th', { scope: 'rowgroup' }, name))
    const moved = Date.now() - time < 3000 // then an animation shows it, which starts again if the id is another one
    return el('tr', { class: selected && 'selected' },
      el('th', { scope: 'row' }, el('a', { href: href('registry', { entity: id }), 'aria-current': selected && 'true', title: name }, name),
        id !== name && el('small', {}, id)),
      el('td', { id: `${id} ${version}`, class: moved ? 'version moved' : 'version', title: version }, version),
      el('td', { class: 'parent' }, parent), el('td', { class: 'dependents' }, dependents),
      el('td', { class: 'changed' }, time && [when(time), el('small', {}, actor)]))
  }

  /** @param {Entity} entity */
  #describe(entity) {
    const links = (/** @type {string} */ title, /** @type {(string | undefined)[]} */ ids) => {
      const known = ids.map((id) => store.entities.get(id ?? '')).filter((e) => e !== undefined)
      return known.length > 0 && [el('h3', {}, title), el('ul', {}, known.slice(0, 50).map((e) =>
        el('li', {}, el('a', { href: this.#href({ entity: e.id }) }, e.displayName), el('span', { class: 'version' }, e.currentVersion)))),
      known.length > 50 && el('p', { class: 'quiet' }, `and ${known.length - 50} more`)]
    }
    const follows = (/** @type {string} */ id) => {
      const e = store.entities.get(id)
      return e?.dependsOn?.some((d) => d.id === entity.id) || e?.updateStrategy === 'linked-to-parent'
    }
    const dependents = store.index.dependents.get(entity.id) ?? []
    const change = store.lastChange(entity.id)
    return [
      el('a', { class: 'close', href: this.#href({ entity: '' }), 'aria-label': 'Close' }, '×'),
      el('h2', {}, entity.displayName), el('p', { class: 'id' }, entity.id),
      el('p', { class: 'current' }, entity.currentVersion),
      change && el('p', { class: 'quiet' }, `${change.kind} by ${change.actor}, `, when(change.timestamp), change.reason && `: ${change.reason}`),
      el('div', { class: 'actions' }, el('a', { class: 'button main', href: href('bump', { entity: entity.id }) }, 'Bump'),
        el('a', { class: 'button', href: href('history', { entity: entity.id }) }, 'History')),
      entity.description && el('p', {}, entity.description),
      links(entity.updateStrategy === 'linked-to-parent' ? 'Parent' : 'Parent (not linked)', [entity.parentVersionId]),
      links('Depends on', (entity.dependsOn ?? []).map((d) => d.id)),
      links('Dependents', dependents.filter(follows)),
      links('Independent children', dependents.filter((id) => !follows(id))),
    ]
  }
}
customElements.define('tes-registry', Registry)
