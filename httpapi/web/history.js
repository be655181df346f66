// The history of the registry or of one entity, newest first, with a search by ref and date.

import { api } from './api.js'
import { versionsOf } from './changes.js'
import { el, field, href, patch, refLink, tag, utc } from './dom.js'
import { pageSize, proof, readHistory, reservationOf, titleOf, valuesOf } from './receipts.js'
import { releaseTable } from './releases.js'
import { store } from './store.js'
import { View } from './view.js'

/** @typedef {import('./receipts.js').Transaction} Transaction */
/** @typedef {import('./releases.js').Release} Release */

const maxLines = 3 // versions in a row
const steps = ['join', 'progress', 'describe'] // kinds that belong to the row of their release

/** Returns one row for each release: a reservation appears only in its latest state. @param {Transaction[]} transactions @param {string} [entity] */
export function historyRows(transactions, entity) {
  const seen = new Set()
  return transactions.filter((t) => {
    if (steps.includes(t.kind)) return false
    const key = reservationOf(t) ?? t.revision
    const superseded = seen.has(key) || t.state === 'committed' || (t.kind === 'reserve' && t.state !== 'open')
    seen.add(key)
    return !superseded
  }).map((t) => row(t, entity))
}

/** @param {Transaction} t @param {string} [entity] the only one to list */
function row(t, entity) {
  const link = href('transaction', { revision: t.revision })
  const all = versionsOf(t, t.request)
  const relevant = entity ? all.filter((c) => c.entityId === entity) : [...all.filter((c) => !c.cause), ...all.filter((c) => c.cause)]
  const shown = relevant.slice(0, maxLines)
  return el('li', { id: `revision-${t.revision}` },
    el('div', { class: 'who' }, utc(t.timestamp), el('small', {}, t.actor)),
    el('div', { class: 'what' },
      el('p', { class: 'summary' }, el('a', { class: 'kind', href: link }, titleOf(t), t.kind === 'revert' && ` of revision ${t.request.revision}`),
        valuesOf(t, 'reason').slice(0, maxLines).map((reason) => el('bdi', {}, reason)), valuesOf(t, 'ref').slice(0, maxLines).map((ref) => refLink(ref))),
      shown.map((c) => el('p', { class: 'change' },
        el('a', { href: href('entity', { entity: c.entityId }) }, c.displayName),
        el('span', {}, c.oldVersion && c.oldVersion !== c.newVersion && el('span', { class: 'old' }, `${c.oldVersion} → `),
          el('span', { class: 'version' }, c.newVersion ?? 'deleted')),
        c.cause && el('small', {}, 'because of ', el('bdi', {}, store.name(c.cause))), tag(c.note))),
      all.length > shown.length && el('a', { class: 'quiet', href: link }, `and ${all.length - shown.length} more`)),
    el('div', { class: 'proof' }, el('a', { href: link }, `revision ${t.revision}`), proof(t)))
}

/**
 * Returns a test for whether a release came after a point. Times are compared directly, because a recorded version can
 * be much older than its transaction.
 * @param {string} point @returns {Promise<(r: Release) => boolean>}
 */
async function after(point) {
  const time = /^\d{4}-\d\d-\d\d(T|$)/.test(point) && Date.parse(point)
  if (time) return (r) => Date.parse(r.releaseTimestamp ?? '') >= time
  const { events } = await api.get('history', { until: point, last: 1 })
  return (r) => r.revision > (events[0]?.revision ?? 0)
}

/** @typedef {{transactions?: Transaction[], releases?: Release[], next?: string | number}} Data */

/** @extends {View<Data>} */
export class History extends View {
  #title = el('div', { class: 'title' })
  #results = el('div')

  constructor() {
    super()
    this.append(this.#title,
      el('div', { class: 'tools' },
        field('Ref', this.input('ref', { type: 'search', placeholder: 'Start of a commit or digest' })),
        field('Since', this.input('since', { placeholder: 'YYYY-MM-DD' }, 'onchange')),
        field('Until', this.input('until', { placeholder: 'YYYY-MM-DD' }, 'onchange'))),
      this.status, this.#results)
  }

  get live() {
    return !this.query.page
  }

  async load() {
    const { entity: entityId, ref, since, page } = this.query
    const until = this.query.until?.replace(/^\d{4}-\d\d-\d\d$/, '$&T23:59:59.999Z') // include that day
    if (ref) { // the ledger knows refs for longer than the history, and also those of recorded versions
      const afterStart = since ? await after(since) : () => true
      const afterEnd = until ? await after(until) : () => false
      /** @type {{releases: Release[], next?: string}} */
      const { releases, next } = await api.get('releases', { entityId, ref, state: 'all', limit: pageSize, after: page })
      return { releases: releases.filter((r) => afterStart(r) && !afterEnd(r)), next }
    }
    // Fetch only what is new, unless a restore has set the registry back.
    const known = (this.data?.transactions ?? []).filter((t) => t.revision <= store.revision)
    const fresh = await readHistory({ entityId, until: page || until, ...(known.length > 0 ? { after: known[0].revision } : { since }) })
    const transactions = [...fresh, ...known].slice(0, pageSize)
    return { transactions, next: transactions.length === pageSize ? transactions[pageSize - 1].revision - 1 : undefined }
  }

  render() {
    const { entity, ref, page } = this.query
    patch(this.#title, el('h2', {}, 'History', entity && [' of ', el('a', { href: href('entity', { entity }) }, store.name(entity))]),
      entity && el('a', { class: 'link', href: this.href({ entity: '', page: '' }) }, 'Show all entities'))
    if (!this.dirty()) return
    if (!this.data) return patch(this.#results)
    const { transactions = [], releases = [], next } = this.data
    const rows = historyRows(transactions, entity)
    patch(this.#results,
      el('ol', { class: 'history' }, rows),
      releases.length > 0 && releaseTable(releases),
      rows.length + releases.length === 0 && el('p', { class: 'empty' }, ref ? 'No matching version has this ref.' : 'No changes in this period.'),
      el('div', { class: 'actions pager' }, page && el('a', { class: 'button', href: this.href({ page: '' }) }, 'First page'),
        Boolean(next) && el('a', { class: 'button', href: this.href({ page: next }) }, ref ? 'More' : 'Older')))
  }
}
customElements.define('tes-history', History)
