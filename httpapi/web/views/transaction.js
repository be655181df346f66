// One transaction: who made it and why, its tree of causes, and a form to revert it.

import { api } from '../data/api.js'
import { causesFirst, isBreaking } from '../data/causes.js'
import { store } from '../data/store.js'
import { byCause, changeList, parts, skippedRemark, versionsOf } from '../parts/changes.js'
import { editsOf } from '../parts/definition.js'
import { el, field, href, patch, tag, utc, when } from '../parts/dom.js'
import { Preview } from '../parts/preview.js'
import { statusTone } from '../parts/progress.js'
import { proof, readNamed, readRelated, readTransaction, relatedOf, reservationOf, revertedTag, titleOf, transactionsOf, valuesOf } from '../parts/receipts.js'
import { pinLink } from '../parts/releases.js'
import { commitLink } from '../parts/source.js'
import { View } from '../parts/view.js'
import { readDetails } from './history.js'

/** @typedef {import('../parts/receipts.js').Transaction} Transaction */

const maxFacts = 10 // values under one heading
const revertibleKinds = ['bump', 'batch', 'commit', 'record', 'revert']

/**
 * Describes what a request asked for, one line for each target. Targets with exact versions, as those of "tesd publish",
 * would only repeat the table.
 * @param {Transaction} t
 */
const requested = (t) => parts(t.request).filter((part) => part.scope || (part.version && !t.request.targets)).map((part) => [
  part.entityId ?? 'all entities', part.scope ?? part.version, part.preid && `(${part.preid})`, part.from && `from ${part.from}`,
  part.once && 'once per ref', part.scope && part.cascade === false && 'without cascade',
].filter(Boolean).join(' '))

/** Links to the versions that a describe names. @param {Transaction} t */
const described = (t) => (t.request.versions ?? []).map((/** @type {{entityId: string, version: string}} */ { entityId, version }) =>
  el('a', { class: 'link', href: href('version', { entity: entityId, version }) }, `${entityId} ${version}`))

/**
 * @typedef {{t: Transaction, entities: string[], amended: number, details?: import('./history.js').Details,
 *   target?: Transaction}} Data target is what t has reverted, if t may have skipped a part of it.
 *   entities are those for which a revert needs permission. amended is store.amended when t was last brought up to date.
 */

/** Returns the versions of a transaction. If all have details, those tell which are causes and which are breaking. @param {Data} data */
function rowsOf({ t, details }) {
  const rows = versionsOf(t, t.request)
  if (t.kind !== 'commit' || details?.releases.length !== rows.length) return byCause(rows)
  const byId = new Map(rows.map((row) => [row.entityId, row]))
  return byCause(causesFirst(details.releases).flatMap(({ release }) => {
    const row = byId.get(release.entityId)
    return row ? { ...row, note: row.note ?? (isBreaking(release) ? 'breaking' : undefined) } : []
  }))
}

/** Returns the versions of a transaction that its revert has left. @param {Transaction} revert @param {Transaction} [target] */
function skipped(revert, target) {
  const latestId = (/** @type {{entityId: string}} */ { entityId }) => store.latestId(entityId) ?? entityId
  const reverted = new Set(revert.changes.map(latestId))
  return (target?.changes ?? []).filter((c) => !reverted.has(latestId(c))).map((c) => ({ entityId: c.entityId, version: c.newVersion ?? '' }))
}

/** @extends {View<Data>} */
export class TransactionView extends View {
  #title = el('div', { class: 'title' })
  #facts = el('dl')
  #tree = changeList('Versions')
  #reason = el('input', { id: 'reason', placeholder: 'Optional', oninput: () => this.render() })
  #rest = el('input', { id: 'rest', type: 'checkbox', oninput: () => this.render() })
  #reuse = el('input', { id: 'reuse', type: 'checkbox', oninput: () => this.render() })
  #reuseLabel = el('label', { class: 'check' }, this.#reuse, 'Nothing was published: allow the versions to be reused')
  #preview = new Preview('Revert', { reason: this.#reason, reuse: this.#reuse })
  #options = el('div', { class: 'form' },
    field('Reason for the revert', this.#reason),
    el('label', { class: 'check' }, this.#rest, 'Skip entities that have changed since'),
    this.#reuseLabel)
  #taken = el('p', { class: 'quiet' }, 'The withdrawn versions stay allocated, so later bumps skip them.')
  #revert = el('section', { class: 'form', 'aria-label': 'Revert', hidden: true }, this.#options, this.#taken, this.#preview)

  constructor() {
    super()
    this.append(el('fieldset', {}, this.#title, this.status, el('div', { class: 'columns' }, this.#facts, el('div', {}, this.#revert, this.#tree))))
    this.#preview.addEventListener('done', () => { this.#options.hidden = true })
  }

  async load() {
    const { amended } = store
    const t = await this.#read()
    const known = this.data?.t.revision === t.revision ? this.data : undefined
    const isRevertible = revertibleKinds.includes(t.kind)
    const [related, entities, details, target] = await Promise.all([
      (isRevertible || t.kind === 'put') && known?.amended !== amended ? readRelated(t.revision) : known?.t,
      known?.entities ?? (isRevertible ? readNamed(t.revision, t) : []),
      isRevertible ? readDetails([t], undefined, known?.details).catch(() => undefined) : undefined,
      known?.target ?? (t.request.rest ? readTransaction(t.request.revision) : undefined)])
    return { t: { ...t, ...relatedOf(related ?? {}) }, entities, amended, details, target }
  }

  /** Reads the transaction, unless it is known. A receipt never changes, but the state of its reservation can. */
  async #read() {
    const { revision = 'last' } = this.query
    const known = this.data?.t
    const isReverting = !this.#revert.hidden // the form must not move on to a later transaction
    if (known && !known.state && (revision !== 'last' || isReverting)) return known
    const [t] = await transactionsOf([await api.get(`receipts/${encodeURIComponent(revision)}`)])
    return t
  }

  render() {
    const reverting = !this.#revert.hidden
    const t = this.data?.t
    if (this.dirty()) this.#tree.show(this.data ? rowsOf(this.data) : [])
    this.#tree.hidden = !t || reverting || t.kind === 'describe' || t.kind === 'contents'
    this.#title.hidden = !t
    this.#facts.hidden = !t
    if (!t) return
    const { revision, kind, request } = t
    const entities = this.data?.entities ?? []
    const revertible = revertibleKinds.includes(kind) && !request.reuse && !t.reverted && store.mayBump(entities)
    const toggle = () => {
      this.#revert.hidden = reverting
      this.#options.hidden = false
      this.render()
      if (!reverting) this.#reason.focus()
    }
    patch(this.#title, el('h2', {}, `${titleOf(t)} · revision ${revision}`), el('span', {}, revertedTag(t) || tag(t.status, statusTone(t.status))),
      el('div', { class: 'actions' },
        t.status && el('a', { class: 'button', href: href('release', { reservation: reservationOf(t) }) }, 'Show the release'),
        el('a', { class: 'button', href: href('at', { point: revision }) }, 'Snapshot'),
        el('a', { class: 'button', href: href('compare', { from: revision }) }, 'Compare with now'),
        (revertible || reverting) && el('button', { id: 'revert', 'aria-expanded': String(reverting), onclick: toggle }, reverting ? 'Close' : 'Revert…')))
    patch(this.#facts, this.#describe(t))
    this.#reuseLabel.hidden = kind !== 'bump' && kind !== 'batch' // nothing else can be freed
    this.#taken.hidden = this.#reuse.checked
    const flags = { rest: this.#rest.checked, reuse: this.#reuse.checked, reason: this.#reason.value || undefined }
    const write = { route: 'revert', body: { revision, ...flags }, args: ['revert', String(revision)], flags, entities, subject: `revision ${revision}` }
    this.#preview.show(reverting ? write : undefined)
  }

  /** @param {Transaction} t */
  #describe(t) {
    /** @param {string} name @param {any[]} values */
    const fact = (name, values, max = maxFacts) => values.length > 0 && [el('dt', {}, name), values.slice(0, max).map((value) => el('dd', {}, value)),
      values.length > max && el('dd', { class: 'quiet' }, `and ${values.length - max} more`)]
    const link = (/** @type {number | undefined} */ revision) =>
      (revision ? [el('a', { class: 'link', href: href('transaction', { revision }) }, `revision ${revision}`)] : [])
    const release = t.kind === 'record' ? undefined : this.data?.details?.releases[0] // a record has versions of many commits
    const tagged = release && commitLink(release, 12)
    const refs = valuesOf(t, 'ref').filter((ref) => ref !== release?.commit)
    const wasCorrected = t.kind === 'bump' && this.data?.details?.releases.find((r) => r.corrected)
    return [
      fact('Reason', valuesOf(t, 'reason')),
      fact('Renamed', (t.renames ?? []).map(({ formerId, entityId }) => `${formerId} → ${entityId}`)),
      fact('Edited', editsOf(t), Infinity),
      fact('Request', t.kind === 'contents' ? [] : requested(t)),
      fact('Commit', tagged ? [tagged] : []),
      fact('Ref', refs.map((ref) => el('a', { class: 'ref', href: href('history', { ref }) }, ref))),
      fact('Details of', t.kind === 'describe' ? described(t) : []),
      fact('Contents of', t.kind === 'contents' ? [pinLink({ entityId: t.request.entityId ?? '', version: t.request.version })] : []),
      // The request of a reservation is left out, because a rerun may have replaced its contents.
      fact('Contents', ['bump', 'contents'].includes(t.kind) ? (t.request.contents ?? []).map(pinLink) : []),
      fact('Corrected', wasCorrected ? [['These contents were replaced later. See ', pinLink(wasCorrected), '.']] : []),
      fact('Actor', [t.actor]),
      fact('Time', [[utc(t.timestamp), ', ', when(t.timestamp)]]),
      fact('Reserved in', link(t.request.reservation)),
      fact('Reverts', link(t.request.revision)),
      fact('Skipped', skipped(t, this.data?.target).map((c) => [pinLink(c), ' ', skippedRemark()])),
      fact('Reverted in', link(t.revertedIn)),
      fact('Receipt', [el('small', {}, t.transactionId), proof(t)]),
    ]
  }
}
customElements.define('tes-transaction', TransactionView)
