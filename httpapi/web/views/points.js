// The registry at a point in its history, and two points compared. A point is a revision, a time or a release.
// Two versions of a product are compared by their contents instead.

import { api } from '../data/api.js'
import { readSteps } from '../data/feed.js'
import { endOf, isDate } from '../data/points.js'
import { compareVersions, hasContents, pointOf, releaseAt } from '../data/products.js'
import { joinRenames } from '../data/renames.js'
import { matcher, ownersOfIds, wholeValueHint } from '../data/search.js'
import { store } from '../data/store.js'
import { byCause, changeList } from '../parts/changes.js'
import { el, entities, entityLink, field, href, patch } from '../parts/dom.js'
import { List, versionCell } from '../parts/list.js'
import { pinSummary, pinTable } from '../parts/pin-changes.js'
import { jumpNotice, pageSize, readHistory, readJumps } from '../parts/receipts.js'
import { blame } from '../parts/refusals.js'
import { pinLink } from '../parts/releases.js'
import { View } from '../parts/view.js'
import { historyRows, readDetails } from './history.js'

/** @typedef {import('../parts/receipts.js').Jump} Jump */
/** @typedef {{revision: number, versions: {entityId: string, version: string}[], jumps?: Jump[]}} State */
/** @typedef {import('../parts/releases.js').Release} Release */

const pointHint = 'id@1.2.3, date or revision'

/** @param {string | undefined} point defaults to now @param {string} input the name of its input @returns {Promise<State>} */
async function stateAt(point, input) {
  const wanted = endOf(point) || String((await api.get('registry', { limit: 1 })).revision)
  return api.get('at', { point: wanted }).catch(blame(input))
}

/** @param {string} [point] */
const dateNote = (point) => isDate(point) && `${point} means the start of that day, 00:00 UTC. For a later moment, add a time such as 23:59.`

/** Explains a point before the first transaction. @param {string | undefined} point @param {number} revision of that point */
const emptyNote = (point, revision) => revision === 0 && point && point !== '0' &&
  `The registry was still empty at ${point}. Imported versions appear here only from the time they were imported.`

/** @param {number} revision */
const revisionLink = (revision) =>
  (revision > 0 ? el('a', { class: 'link', href: href('transaction', { revision }) }, `revision ${revision}`) : 'the beginning')

/** Explains why the state at a release does not contain that release, if so. @param {Release | undefined} release @param {State} state */
function caveat(release, state) {
  const current = state.versions.find((v) => v.entityId === release?.entityId)?.version
  return release && current && current !== release.version &&
    `When ${pointOf(release)} was added, the current version was ${current}. Hotfixes and versions recorded later do not become current.`
}

/**
 * Warns that the state of the registry is not what a product contains, if one of the points is a version with contents.
 * @param {Release[]} releases the versions that the points name
 */
function contentsNotice(releases) {
  const products = releases.filter(hasContents)
  return products.length > 0 && el('p', { class: 'notice warn' },
    releases.filter((r) => !hasContents(r)).map((r) => `${pointOf(r)} has no stored contents. `),
    'The versions below are those that were current in the registry, not the contents of a product. For the contents, see ',
    products.map((r, i) => [i > 0 && ' and ', pinLink(r)]), '.')
}

/** Warns if a compared version has not shipped. @param {Release} release */
function unreleasedNotice(release) {
  const isUnreleased = release.state === 'reserved' || release.state === 'abandoned'
  return isUnreleased && el('p', { class: 'notice warn' }, `${pointOf(release)} was not released: it is ${release.state}.`)
}

/** Returns the current version of an id, or else says whether its entity was renamed or deleted. @param {string} id */
function nowOf(id) {
  const latest = store.latestId(id)
  if (!latest) return ''
  if (latest !== id) return 'renamed'
  return store.entities.get(id)?.currentVersion ?? 'deleted'
}

/** @typedef {State & {release?: Release}} StateOfPoint release is the version that the point names */

/** @extends {View<StateOfPoint>} */
export class Snapshot extends View {
  filters = ['q']
  /** The cached search result and its inputs. */
  #found = { inputs: '', versions: /** @type {State['versions']} */ ([]) }
  #title = el('div', { class: 'title' })
  #summary = el('p', { class: 'count' })
  #notice = el('div')
  /** @type {List<State['versions'][number]>} */
  #list = new List('Versions', ['Name', 'Version', 'Now'],
    ({ entityId, version }) => [entityId, store.name(entityId), version, nowOf(entityId)],
    ([id, name, version, now]) => el('tr', {}, el('th', { scope: 'row' }, entityLink(id, name)),
      versionCell('version', version), now === version ? el('td', { class: 'now quiet' }, 'same') : versionCell('now', now)))

  constructor() {
    super()
    const point = this.input('point', { placeholder: pointHint }, 'onchange')
    const search = this.input('q', { type: 'search', placeholder: 'Name, id or label' })
    this.append(this.#title, el('div', { class: 'tools' }, field('As of', point), field('Search', search)),
      this.status, this.#notice, this.#summary, this.#list)
  }

  async load() {
    const [state, release] = await Promise.all([stateAt(this.query.point, 'point'), releaseAt(this.query.point)])
    return { ...state, release }
  }

  /** Searches again if the text or what it is about has changed. @param {string} q */
  #find(q) {
    const inputs = JSON.stringify([q, ownersOfIds(q)])
    if (this.dirty() || this.#found.inputs !== inputs) {
      const matches = matcher(q)
      const all = this.data?.versions ?? []
      const versions = all.filter(({ entityId: id, version }) => !q || matches({ ...store.entities.get(id), id }, version))
      this.#found = { inputs, versions }
    }
    return this.#found.versions
  }

  render() {
    const { data, query: { point, q = '' } } = this
    patch(this.#title, el('h2', {}, 'Registry snapshot'),
      data && point && el('div', { class: 'actions' }, el('a', { class: 'button', href: href('compare', { from: point }) }, 'Compare with now')))
    const versions = this.#find(q)
    patch(this.#summary, data && [emptyNote(point, data.revision) || [`${entities(versions.length)} at `, revisionLink(data.revision)],
      el('small', {}, dateNote(point) || caveat(data.release, data)), el('small', {}, versions.length === 0 && wholeValueHint(q))])
    patch(this.#notice, data?.jumps?.map(jumpNotice), data?.release && contentsNotice([data.release]))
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
 * @typedef {{from: number, to: number, changes: import('../data/renames.js').Difference[], period: {since: number, until: number},
 *   transactions: import('../parts/receipts.js').Transaction[], described: import('../data/feed.js').Release[], steps: import('../data/feed.js').Release[],
 *   jumps: Jump[], caveats: ReturnType<typeof caveat>[]}} Comparison
 * @typedef {{versions?: import('../data/products.js').VersionComparison, points?: Comparison, releases: Release[]}} Data
 *   points is absent if contents were compared, or if it would not be about the two versions.
 *   releases are the versions that the two sides name.
 */

/** @extends {View<Data>} */
export class Compare extends View {
  showsNotes = true
  #summary = el('p', { class: 'count' })
  #versions = el('div')
  #notice = el('div')
  #list = changeList('Differences')
  #history = el('section', { 'aria-label': 'Transactions' })

  constructor() {
    super()
    this.append(el('div', { class: 'title' }, el('h2', {}, 'Compare')),
      el('div', { class: 'tools' }, field('From', this.input('from', { placeholder: pointHint }, 'onchange')),
        field('To', this.input('to', { placeholder: 'Now' }, 'onchange'))),
      this.status, this.#versions, this.#notice, this.#summary, el('div', { class: 'columns' }, this.#list, this.#history))
  }

  async load() {
    if (!this.query.from) return undefined
    const [from, to] = await Promise.all([releaseAt(this.query.from), releaseAt(this.query.to)])
    const releases = [from, to].filter((r) => r !== undefined)
    const versions = from && to && await compareVersions(from, to)
    if (versions && !versions.lacking) return { versions, releases }
    const states = await Promise.all([stateAt(this.query.from, 'from'), stateAt(this.query.to, 'to')]).catch((error) => {
      if (!versions || error.code !== 'REVISION_COMPACTED') throw error // versions outlive the history
    })
    if (!states) return { versions, releases }
    const caveats = [caveat(from, states[0]), caveat(to, states[1])]
    // The state of the registry at a hotfix has another version of the same entity, which would contradict the comparison.
    if (versions && caveats.some(Boolean)) return { versions, releases }
    return { versions, points: { ...await this.#compareStates(...states), caveats }, releases }
  }

  /** @param {State} from @param {State} to @returns {Promise<Omit<Comparison, 'caveats'>>} */
  async #compareStates(from, to) {
    const period = { since: Math.min(from.revision, to.revision), until: Math.max(from.revision, to.revision) }
    const { transactions } = period.since < period.until ? await readHistory(period) : { transactions: [] }
    const [{ releases: described }, steps, jumps] = await Promise.all([
      readDetails(transactions), readSteps(transactions), readJumps(endOf(this.query.from), endOf(this.query.to))])
    await store.whenComplete()
    const changes = await joinRenames(difference(from, to), store.entities)
    return { from: from.revision, to: to.revision, changes, period, transactions, described, steps, jumps }
  }

  render() {
    const { points: data, versions, releases = [] } = this.data ?? {}
    patch(this.#summary,
      !this.query.from && 'Enter a release such as platform@4.3.0, a date such as 2026-12-01, or a revision, and press Enter.',
      data && this.#summarize(data),
      versions?.lacking && !data && el('small', {}, 'The rest of the registry is not compared, because the history has no point at which each of these versions became current.'))
    if (!this.dirty()) return
    patch(this.#versions, (data ?? versions)?.jumps?.map(jumpNotice), versions && [el('p', { class: 'count' }, pinSummary(versions)), pinTable(versions)])
    patch(this.#notice, releases.map(unreleasedNotice), data && contentsNotice(releases))
    const rows = data?.changes.map((c) => ({ ...c, displayName: store.name(c.entityId), note: c.oldEntityId && `${c.oldVersion} as ${c.oldEntityId}` }))
    this.#list.show(byCause(rows ?? []))
    patch(this.#history, data && data.transactions.length > 0 && [
      el('h3', {}, 'Transactions in between'),
      el('ol', { class: 'history' }, historyRows({ transactions: data.transactions.filter((t) => t.kind !== 'reserve' && t.kind !== 'abandon') }, data.described, data.steps)),
      data.transactions.length >= pageSize && el('a', { class: 'link', href: href('history', data.period) }, 'Show all in the history')])
  }

  /** @param {Comparison} comparison */
  #summarize({ from, to, changes, caveats }) {
    const bothEmpty = from === 0 && to === 0 && emptyNote(this.query.to, to)
    const notes = [!bothEmpty && (emptyNote(this.query.from, from) || emptyNote(this.query.to, to)), ...caveats, dateNote(this.query.from), dateNote(this.query.to)]
    return [
      bothEmpty || [`${entities(changes.length)} changed in the registry from `, revisionLink(from), ' to ', revisionLink(to), from > to && ', going back in time'],
      notes.map((text) => el('small', {}, text))]
  }
}
customElements.define('tes-compare', Compare)
