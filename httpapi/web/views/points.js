// The registry at a point in its history, and two points compared. A point is a revision, a time or a release.

import { api } from '../data/api.js'
import { readSteps } from '../data/feed.js'
import { store } from '../data/store.js'
import { byCause, changeList } from '../parts/changes.js'
import { el, entities, entityLink, field, href, patch } from '../parts/dom.js'
import { List } from '../parts/list.js'
import { pageSize, readHistory } from '../parts/receipts.js'
import { View } from '../parts/view.js'
import { historyRows, readDetails } from './history.js'

/** @typedef {{revision: number, versions: {entityId: string, version: string}[]}} State */

export const pointHint = 'id@1.2.3, date or revision'

/** @param {string} [point] defaults to now @returns {Promise<State>} */
const stateAt = async (point) => api.get('at', { point: point || String((await api.get('registry', { limit: 1 })).revision) })

/** @param {number} revision */
const revisionLink = (revision) =>
  (revision > 0 ? el('a', { class: 'link', href: href('transaction', { revision }) }, `revision ${revision}`) : 'the beginning')

/** Explains why the state at a release does not contain that release, if so. @param {string | undefined} point @param {State} state */
function caveat(point, state) {
  const [, id, version] = /^(.+)@v?(.+)$/.exec(point ?? '') ?? []
  const current = state.versions.find((v) => v.entityId === id)?.version
  return current && current.replace(/^v/, '') !== version &&
    `When ${point} was added, the current version was ${current}. Hotfixes and versions recorded later do not become current.`
}

/** @extends {View<State>} */
export class Snapshot extends View {
  #title = el('div', { class: 'title' })
  #summary = el('p', { class: 'count' })
  #search = el('input', { type: 'search', placeholder: 'Name or id', oninput: () => this.render() })
  /** @type {List<State['versions'][number]>} */
  #list = new List('Versions', ['Name', 'Version', 'Now'],
    ({ entityId, version }) => [entityId, store.name(entityId), version, store.entities.get(entityId)?.currentVersion ?? (store.complete && 'deleted')],
    ([id, name, version, now]) => el('tr', {}, el('th', { scope: 'row' }, entityLink(id, name)),
      el('td', { class: 'version', title: version }, version), now === version ? el('td', { class: 'now quiet' }, 'same') : el('td', { class: 'now' }, now)))

  constructor() {
    super()
    const point = this.input('point', { placeholder: pointHint }, 'onchange')
    this.append(this.#title, el('div', { class: 'tools' }, field('As of', point), field('Search', this.#search)), this.status, this.#summary, this.#list)
  }

  get live() {
    return false
  }

  load() {
    return stateAt(this.query.point)
  }

  render() {
    const { data, query: { point } } = this
    patch(this.#title, el('h2', {}, 'Registry snapshot'),
      data && el('div', { class: 'actions' }, el('a', { class: 'button', href: href('compare', { from: point }) }, 'Compare with now')))
    const text = this.#search.value.trim().toLowerCase()
    const versions = data?.versions.filter(({ entityId }) => !text || `${entityId} ${store.name(entityId)}`.toLowerCase().includes(text)) ?? []
    patch(this.#summary, data && [`${entities(versions.length)} at `, revisionLink(data.revision), el('small', {}, caveat(point, data))])
    this.#list.show(versions)
  }
}
customElements.define('tes-snapshot', Snapshot)

/** Returns the entities whose versions differ between two states. @param {State} from @param {State} to */
function difference(from, to) {
  const [before, after] = [from, to].map((state) => new Map(state.versions.map((v) => [v.entityId, v.version])))
  return [...new Set([...before.keys(), ...after.keys()])].filter((id) => before.get(id) !== after.get(id)).sort()
    .map((id) => ({ entityId: id, oldVersion: before.get(id) ?? null, newVersion: after.get(id) ?? null }))
}

/**
 * @typedef {{from: number, to: number, changes: ReturnType<typeof difference>, period: {since: number, until: number},
 *   transactions: import('../parts/receipts.js').Transaction[], described: import('../data/feed.js').Release[], steps: import('../data/feed.js').Release[],
 *   caveats: ReturnType<typeof caveat>[]}} Comparison
 */

/** @extends {View<Comparison>} */
export class Compare extends View {
  showsNotes = true
  #summary = el('p', { class: 'count' })
  #list = changeList('Differences')
  #history = el('section', { 'aria-label': 'Transactions' })

  constructor() {
    super()
    this.append(el('div', { class: 'title' }, el('h2', {}, 'Compare')),
      el('div', { class: 'tools' }, field('From', this.input('from', { placeholder: pointHint }, 'onchange')),
        field('To', this.input('to', { placeholder: 'Now' }, 'onchange'))),
      this.status, this.#summary, el('div', { class: 'columns' }, this.#list, this.#history))
  }

  get live() {
    return false
  }

  async load() {
    if (!this.query.from) return undefined
    const [from, to] = await Promise.all([stateAt(this.query.from), stateAt(this.query.to)])
    const period = { since: Math.min(from.revision, to.revision), until: Math.max(from.revision, to.revision) }
    const transactions = period.since < period.until ? await readHistory(period) : []
    const caveats = [caveat(this.query.from, from), caveat(this.query.to, to)]
    const [{ releases: described }, steps] = await Promise.all([readDetails(transactions), readSteps(transactions)])
    return { from: from.revision, to: to.revision, changes: difference(from, to), period, transactions, described, steps, caveats }
  }

  render() {
    const { data } = this
    patch(this.#summary,
      !this.query.from && 'Enter a release such as platform@4.3.0, a date such as 2026-12-01, or a revision, and press Enter.',
      data && [`${entities(data.changes.length)} changed from `, revisionLink(data.from), ' to ', revisionLink(data.to),
        data.from > data.to && ', going back in time', data.caveats.map((text) => el('small', {}, text))])
    if (!this.dirty()) return
    this.#list.show(byCause(data?.changes.map((c) => ({ ...c, displayName: store.name(c.entityId) })) ?? []))
    patch(this.#history, data && data.transactions.length > 0 && [
      el('h3', {}, 'Changes in between'),
      el('ol', { class: 'history' }, historyRows(data.transactions.filter((t) => t.kind !== 'reserve' && t.kind !== 'abandon'), data.described, data.steps)),
      data.transactions.length >= pageSize && el('a', { class: 'link', href: href('history', data.period) }, 'Show all in the history')])
  }
}
customElements.define('tes-compare', Compare)
