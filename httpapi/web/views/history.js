// The history of the registry or of one entity, newest first, with a search by ref and date.

import { api } from '../data/api.js'
import { abridge, causesFirst, isBreaking } from '../data/causes.js'
import { readByRef, readSteps } from '../data/feed.js'
import { endOf, isDate, startOf } from '../data/points.js'
import { allIds } from '../data/renames.js'
import { store } from '../data/store.js'
import { becauseOf, renamedFrom, skippedRemark, versionsOf } from '../parts/changes.js'
import { editsOf } from '../parts/definition.js'
import { el, field, href, patch, refLink, tag, utc } from '../parts/dom.js'
import {
  extendHistory, isFailure, jumpNotice, pageSize, proof, readHistory, readJumps, reservationOf, revertedTag, titleOf, valuesOf,
} from '../parts/receipts.js'
import { blame } from '../parts/refusals.js'
import { releaseTable, summaryOf, versionHref } from '../parts/releases.js'
import { commitLink } from '../parts/source.js'
import { View } from '../parts/view.js'

/** @typedef {import('../parts/receipts.js').Transaction} Transaction */
/** @typedef {import('../parts/receipts.js').Jump} Jump */
/** @typedef {import('../data/feed.js').Release} Release */

const maxLines = 3 // versions in a row
const maxEdits = 5 // parts of a definition in a row
const stepKinds = ['join', 'progress', 'describe'] // kinds that belong to the row of their release

const maxDescribed = 24 // releases, and entities, whose details are loaded, with one request each

/**
 * Returns the versions that a row lists, the causes first. The transaction of "tesd publish" names none, but its details do.
 * A record starts with the versions that became current.
 * @param {Transaction} t @param {Release[]} described those of its versions that have details @param {string[]} [ids] of the only entity to list
 */
function listed(t, described, ids) {
  const all = versionsOf(t, t.request)
  const own = all.filter((c) => !ids || ids.includes(c.entityId))
  if (t.kind === 'record') return [...own.filter((c) => c.oldVersion), ...own.filter((c) => !c.oldVersion)].slice(0, maxLines)
  if (ids) return own.slice(0, maxLines)
  if (described.length === all.length) {
    return abridge(causesFirst(described), maxLines, maxLines)
      .flatMap(({ release }) => all.find((c) => c.entityId === release.entityId && c.newVersion === release.version) ?? [])
  }
  return [...all.filter((c) => !c.cause), ...all.filter((c) => c.cause)].slice(0, maxLines)
}

/** Details are added to versions that were released from a commit. @param {Transaction} t */
const mayHaveDetails = (t) => t.kind === 'commit' || t.kind === 'record' || (t.kind === 'bump' && Boolean(t.request.ref))

/**
 * @typedef {object} Details
 * @property {Release[]} releases the versions with details that rows may list
 * @property {number} revision of the newest transaction that was looked up
 * @property {number} amended store.amended at that time
 */

/**
 * Reads the details that rows may list. A release is read as a whole, by its ref, and other versions by their entity.
 * @param {Transaction[]} transactions newest first @param {string[]} [ids] @param {Details} [earlier] the previous result
 * @returns {Promise<Details>}
 */
export async function readDetails(transactions, ids, earlier) {
  const { amended } = store
  // Many versions never get details, so asking again is useful only after a transaction that can add or change some.
  const { releases: known = [], revision: askedUpTo = 0 } = earlier?.amended === amended ? earlier : {}
  const size = (/** @type {Transaction} */ t) => versionsOf(t, t.request).filter((c) => !ids || ids.includes(c.entityId)).length
  const missing = transactions.filter((t) => t.revision > askedUpTo && mayHaveDetails(t))
  const releasesOf = Object.groupBy(missing.filter((t) => t.kind === 'commit' && t.request.ref), (t) => (size(t) > 1 ? 'several' : 'one'))
  const whole = [...releasesOf.several ?? [], ...releasesOf.one ?? []].slice(0, maxDescribed) // a single version can be read by its entity
  const others = Map.groupBy(missing.filter((t) => !whole.includes(t)).flatMap((t) => listed(t, [], ids)), (c) => c.entityId)
  const pages = await Promise.all([
    ...whole.map((t) => readByRef(t.request.ref, ids?.[0])),
    ...[...others.values()].slice(0, maxDescribed).map(readVersions),
  ])
  const revisions = new Set(transactions.map((t) => t.revision))
  const found = [...pages.flat(), ...known].filter((r) => r.commit && revisions.has(r.revision))
  const releases = Array.from(Map.groupBy(found, (r) => `${r.entityId} ${r.version}`).values(), ([first]) => first)
  return { releases, revision: transactions[0]?.revision ?? 0, amended }
}

/**
 * Reads versions of one entity: the newest by its name, and the others from the page below it and from the highest ones.
 * An older page of the history needs the first of these, and a page that ends with a hotfix the second.
 * @param {import('../data/entities.js').Change[]} changes newest first @returns {Promise<Release[]>}
 */
async function readVersions(changes) {
  const [{ entityId, newVersion }] = changes
  const filters = changes.length === 1 ? [{ version: newVersion }] : [{ version: newVersion }, { after: `${entityId}@${newVersion}` }, {}]
  const pages = await Promise.all(filters.map((filter) => api.get('releases', { entityId, ...filter, state: 'all', details: true, limit: pageSize })))
  return pages.flatMap((page) => page.releases)
}

/**
 * Returns one row for each release and each jump. A reservation appears only in its latest state.
 * @param {{transactions: Transaction[], jumps?: Jump[]}} history
 * @param {Release[]} described @param {Release[]} steps see readSteps @param {string[]} [ids]
 */
export function historyRows({ transactions, jumps = [] }, described, steps, ids) {
  const stepsAt = Map.groupBy(steps, (r) => r.revision)
  // A transaction has the state that its reservation had when the page read it, so the newest one knows best.
  const states = new Map(transactions.toReversed().map((t) => [reservationOf(t), t.state]))
  // A rerun opens a failed release again. If its reservation is on an older page, the oldest join on this one stands for it.
  const openings = new Map(transactions.filter((t) => ['reserve', 'join'].includes(t.kind)).map((t) => [reservationOf(t), t]))
  const seen = new Set()
  const shown = transactions.filter((t) => {
    const state = t.state && states.get(reservationOf(t))
    if (state === 'open') return t === openings.get(reservationOf(t))
    if (stepKinds.includes(t.kind) || (t.kind === 'contents' && reservationOf(t))) return false
    const key = reservationOf(t) ?? t.revision
    const superseded = seen.has(key) || state === 'committed' || t.kind === 'reserve'
    seen.add(key)
    return !superseded
  })
  const rows = [
    ...shown.map((t) => ({ at: t.revision, row: row(t, described.filter((r) => r.revision === t.revision), stepsAt.get(t.revision) ?? [], ids) })),
    ...jumps.map((jump) => ({ at: jump.first, row: el('li', { id: `jump-${jump.first}`, class: 'jump' }, jumpNotice(jump)) })),
  ]
  return rows.sort((a, b) => b.at - a.at).map((entry) => entry.row)
}

/**
 * @param {Transaction} t @param {Release[]} described those of its versions that have details
 * @param {Release[]} steps those of its versions whose step is known @param {string[]} [ids] of the only entity to list
 */
function row(t, described, steps, ids) {
  const link = href('transaction', { revision: t.revision })
  const unfinished = t.state && href('release', { reservation: reservationOf(t) })
  const all = versionsOf(t, t.request)
  const shown = listed(t, described, ids).map((c) => {
    const isSame = (/** @type {Release} */ r) => r.entityId === c.entityId && r.version === c.newVersion
    const details = described.find(isSame)
    const step = steps.find(isSame)
    const breaking = [details, step].some((r) => r && isBreaking(r))
    return { ...c, details, breaking, prerelease: step?.prerelease }
  })
  // The notes of each version and the tagged commit say more than the reason and the ref, which all versions share.
  const oneCommit = shown.every((c) => c.details?.commit === shown[0].details?.commit) // a record can have many
  const first = (t.kind !== 'record' || oneCommit) && shown[0]?.details
  const reasons = shown.some((c) => c.details?.notes) ? [] : valuesOf(t, 'reason').slice(0, maxLines)
  const edits = editsOf(t, ids)
  return el('li', { id: `revision-${t.revision}` },
    el('div', { class: 'who' }, utc(t.timestamp), el('small', {}, t.actor)),
    el('div', { class: 'what' },
      el('p', { class: 'summary' }, el('a', { class: isFailure(t) ? 'kind bad' : 'kind', href: unfinished || link }, titleOf(t), t.kind === 'revert' && ` of revision ${t.request.revision}`),
        revertedTag(t), tag(t.status === 'freed' && 'freed'), reasons.map((reason) => el('bdi', {}, reason)), first ? commitLink(first) : valuesOf(t, 'ref').slice(0, maxLines).map((ref) => refLink(ref))),
      shown.map((c) => el('div', { class: 'change' },
        el('a', { class: 'name', href: href('entity', { entity: c.entityId }) }, c.displayName),
        el('span', { class: 'step' }, c.oldVersion && c.oldVersion !== c.newVersion && el('span', { class: 'old' }, `${c.oldVersion} → `),
          c.details ? el('a', { class: 'version', href: versionHref(c.details) }, c.newVersion)
            : el('span', { class: 'version' }, c.newVersion ?? 'deleted')),
        el('div', { class: 'why' }, tag(c.breaking && 'breaking', 'bad'), tag(c.prerelease && 'pre-release', 'warn'), tag(c.note !== 'recorded' && c.note), ' ',
          remarkOn(c), c.formerId && renamedFrom(c.formerId)))),
      edits.slice(0, maxEdits).map((line) => el('small', { class: 'edit' }, line)),
      edits.length > maxEdits && el('a', { class: 'quiet', href: link }, `and ${edits.length - maxEdits} more`),
      all.length > shown.length && el('a', { class: 'quiet', href: link }, `and ${all.length - shown.length} more`)),
    el('div', { class: 'proof' }, el('a', { class: 'link', href: link }, `revision ${t.revision}`),
      t.request.reservation && el('small', {}, `reserved in ${t.request.reservation}`), proof(t)))
}

/** Says why a version has moved, or why a revert has left it. @param {import('../parts/changes.js').Row & {details?: Release}} c */
function remarkOn({ isSkipped, details, cause }) {
  if (isSkipped) return skippedRemark()
  return details?.notes ? summaryOf(details) : cause && becauseOf(store.name(cause))
}

/**
 * Returns a test for whether a release came after a point. Times are compared directly, because a recorded version can
 * be much older than its transaction.
 * @param {string} point @param {string} input the name of its input @returns {Promise<(r: Release) => boolean>}
 */
async function after(point, input) {
  const time = /^\d{4}-\d\d-\d\d(T|$)/.test(point) && Date.parse(point)
  if (time) return (r) => Date.parse(r.releaseTimestamp ?? '') >= time
  const { events } = await api.get('history', { until: point, last: 1 }).catch(blame(input))
  return (r) => r.revision > (events[0]?.revision ?? 0)
}

/**
 * Returns a page of the versions that have a ref. It reads on until the period has filled the page.
 * @param {Record<'entityId' | 'ref' | 'since' | 'until' | 'page', string | undefined>} filter
 */
async function searchByRef({ entityId, ref, since, until, page }) {
  const afterStart = since ? await after(since, 'since') : () => true
  const afterEnd = until ? await after(until, 'until') : () => false
  /** @type {Release[]} */
  const releases = []
  let next = page
  do {
    /** @type {{releases: Release[], next?: string}} */
    const read = await api.get('releases', { entityId, ref, state: 'all', details: true, limit: pageSize, after: next })
    releases.push(...read.releases.filter((r) => afterStart(r) && !afterEnd(r)))
    next = read.next
  } while (next && releases.length < pageSize)
  return { releases, next, jumps: since || until ? await readJumps(since, until) : [] }
}

/**
 * @typedef {{ids?: string[], history?: import('../parts/receipts.js').HistoryPage, details?: Details, steps?: Release[],
 *   releases?: Release[], jumps?: Jump[], next?: string | number}} Data
 */

/** @extends {View<Data>} */
export class History extends View {
  showsNotes = true
  #title = el('div', { class: 'title' })
  #results = el('div')

  constructor() {
    super()
    const point = el('input', { id: 'point', placeholder: 'Date, revision or id@1.2.3' })
    const showSnapshot = (/** @type {Event} */ event) => {
      event.preventDefault()
      location.hash = href('at', { point: point.value.trim() })
      point.value = ''
    }
    this.append(this.#title,
      el('div', { class: 'tools' },
        field('Ref', this.input('ref', { type: 'search', placeholder: 'Start of a commit or digest' })),
        field('Since', this.input('since', { placeholder: 'YYYY-MM-DD' }, 'onchange')),
        field('Until', this.input('until', { placeholder: 'YYYY-MM-DD' }, 'onchange')),
        el('form', { onsubmit: showSnapshot }, field('Show all versions as of', point), el('button', {}, 'Show'))),
      this.status, this.#results)
  }

  async load() {
    const { entity: entityId, ref, page } = this.query
    const since = startOf(this.query.since)
    const until = endOf(isDate(this.query.until) ? `${this.query.until} 23:59` : this.query.until) // include that day
    // The ledger knows refs for longer than the history, and also those of recorded versions.
    if (ref) return searchByRef({ entityId, ref, since, until, page })
    const ids = entityId ? await allIds(entityId) : undefined
    const filter = { entityId, since, until: page || until }
    const earlier = this.data?.history
    const isValid = earlier && store.amended <= earlier.revision
    const history = await (isValid ? extendHistory(earlier, filter) : readHistory(filter))
    const { transactions } = history
    const next = transactions.length === pageSize ? transactions[pageSize - 1].revision - 1 : undefined
    const [details, steps] = await Promise.all([readDetails(transactions, ids, this.data?.details), readSteps(transactions, entityId)])
    return { ids, history, details, steps, next }
  }

  render() {
    const { entity, ref } = this.query
    patch(this.#title, el('h2', {}, 'History', entity && [' of ', el('a', { href: href('entity', { entity }) }, store.name(entity))]),
      entity && el('a', { class: 'link', href: this.href({ entity: '', page: '' }) }, 'Show all entities'),
      !entity && el('div', { class: 'actions' }, el('a', { class: 'button', href: href('compare') }, 'Compare two points')))
    if (!this.dirty()) return
    if (!this.data) return patch(this.#results)
    const { ids, history, details, steps = [], releases = [], next } = this.data
    const { transactions = [], jumps = this.data.jumps ?? [] } = history ?? {}
    const rows = historyRows({ transactions, jumps }, details?.releases ?? [], steps, ids)
    const onlySteps = transactions.length > 0 && 'This page contains only intermediate release steps, such as uploads.'
    const noChanges = jumps.length > 0 ? 'No changes are known in this period.' : 'No changes in this period.'
    patch(this.#results,
      rows.length > 0 && rows.length < transactions.length + jumps.length && el('p', { class: 'count quiet' },
        'Each release has one row, which also stands for its other steps, such as its reservation and its uploads.'),
      el('ol', { class: 'history' }, rows),
      releases.length > 0 && releaseTable(releases),
      rows.length + releases.length === jumps.length && el('p', { class: 'empty' }, ref ? 'No matching version has this ref.' : onlySteps || noChanges),
      this.pager(next, { first: 'First page', more: ref ? 'More' : 'Older' }))
  }
}
customElements.define('tes-history', History)
