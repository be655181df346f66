// One transaction: who made it and why, its tree of causes, and a form to revert it.

import { api, APIError } from '../data/api.js'
import { causesFirst, isBreaking } from '../data/causes.js'
import { store } from '../data/store.js'
import { byCause, changeList, named, parts, versionsOf } from '../parts/changes.js'
import { el, field, href, patch, tag, utc, when } from '../parts/dom.js'
import { Preview } from '../parts/preview.js'
import { statusTone } from '../parts/progress.js'
import { proof, reservationOf, titleOf, transactionsOf, valuesOf } from '../parts/receipts.js'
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

/** @typedef {{revision: number, plannedAt: number, reverted: boolean}} RevertState of a transaction, as of the revision plannedAt */

/**
 * Finds out whether a transaction is reverted, by asking the cluster for a dry run of its revert. The states of its versions cannot
 * always tell, because a revert may skip some, or free them for another bump.
 * @param {number} revision @param {RevertState} [earlier] the previous result
 * @returns {Promise<RevertState | undefined>} undefined if the dry run does not tell
 */
async function readRevertState(revision, earlier) {
  if (earlier?.revision === revision && earlier.plannedAt >= store.amended) return earlier
  if (api.stale) return undefined
  const plannedAt = store.revision
  try {
    const plan = await api.json(api.path('revert'), { revision, dryRun: true })
    return { revision, plannedAt: plan.revision, reverted: false }
  } catch (error) {
    const code = error instanceof APIError && error.code
    if (code === 'REVERTED' || code === 'VERSION_CONFLICT') return { revision, plannedAt, reverted: code === 'REVERTED' }
  }
}

/** Reports whether the first version of a transaction is reverted. It is the best guess while no dry run is possible. @param {Transaction} t */
async function looksReverted(t) {
  const [first] = t.allocated ?? t.changes
  if (!first || t.kind === 'revert') return false
  const filter = { entityId: first.entityId, version: first.newVersion, state: 'reverted' }
  const ledger = await api.get('releases', filter).catch(() => {}) // the receipt is worth showing without it
  return ledger?.releases.length > 0
}

/** @typedef {{t: Transaction, reverted: boolean, state?: RevertState, details?: import('./history.js').Details}} Data */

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

/** @extends {View<Data>} */
export class TransactionView extends View {
  #title = el('div', { class: 'title' })
  #facts = el('dl')
  #tree = changeList('Versions')
  #reason = el('input', { id: 'reason', maxlength: 1000, placeholder: 'Optional', oninput: () => this.render() })
  #rest = el('input', { id: 'rest', type: 'checkbox', oninput: () => this.render() })
  #reuse = el('input', { id: 'reuse', type: 'checkbox', oninput: () => this.render() })
  #preview = new Preview('Revert')
  #options = el('div', { class: 'form' },
    field('Reason for the revert', this.#reason),
    el('label', { class: 'check' }, this.#rest, 'Skip entities that have changed since'),
    el('label', { class: 'check' }, this.#reuse, 'Nothing was published: allow the versions to be reused'))
  #taken = el('p', { class: 'quiet' }, 'The reverted versions stay allocated, so later bumps skip them.')
  #revert = el('section', { class: 'form', 'aria-label': 'Revert', hidden: true }, this.#options, this.#taken, this.#preview)

  constructor() {
    super()
    this.append(this.#title, this.status, el('div', { class: 'columns' }, this.#facts, el('div', {}, this.#revert, this.#tree)))
    this.#preview.addEventListener('done', () => { this.#options.hidden = true })
  }

  async load() {
    // The dry run of a large transaction takes about as long as reading its receipt, so both start at once.
    const reading = this.#read()
    const revision = Number(this.query.revision) || (await reading).revision
    const known = this.data?.t
    const cannotBeReverted = known?.revision === revision && !revertibleKinds.includes(known.kind)
    const planning = cannotBeReverted ? undefined : readRevertState(revision, this.data?.state)
    const t = await reading
    if (!revertibleKinds.includes(t.kind)) return { t, reverted: false }
    const [state, details] = await Promise.all([planning, readDetails([t], undefined, this.data?.details).catch(() => undefined)])
    return { t, reverted: state?.reverted ?? await looksReverted(t), state, details }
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
    const entities = named(request)
    const revertible = revertibleKinds.includes(kind) && !request.reuse && !this.data?.reverted && store.mayBump(entities)
    const toggle = () => {
      this.#revert.hidden = reverting
      this.#options.hidden = false
      this.render()
      if (!reverting) this.#reason.focus()
    }
    patch(this.#title, el('h2', {}, `${titleOf(t)} · revision ${revision}`), el('span', {}, this.data?.reverted ? tag('reverted') : tag(t.status, statusTone(t.status))),
      el('div', { class: 'actions' },
        t.status && el('a', { class: 'button', href: href('release', { reservation: reservationOf(t) }) }, 'Show the release'),
        el('a', { class: 'button', href: href('at', { point: revision }) }, 'Snapshot'),
        el('a', { class: 'button', href: href('compare', { from: revision }) }, 'Compare with now'),
        (revertible || reverting) && el('button', { id: 'revert', 'aria-expanded': String(reverting), onclick: toggle }, reverting ? 'Close' : 'Revert…')))
    patch(this.#facts, this.#describe(t))
    this.#taken.hidden = this.#reuse.checked
    const flags = { rest: this.#rest.checked, reuse: this.#reuse.checked, reason: this.#reason.value || undefined }
    const write = { route: 'revert', body: { revision, ...flags }, args: ['revert', String(revision)], flags, entities }
    this.#preview.show(reverting ? write : undefined)
  }

  /** @param {Transaction} t */
  #describe(t) {
    /** @param {string} name @param {any[]} values */
    const fact = (name, values) => values.length > 0 && [el('dt', {}, name), values.slice(0, maxFacts).map((value) => el('dd', {}, value)),
      values.length > maxFacts && el('dd', { class: 'quiet' }, `and ${values.length - maxFacts} more`)]
    const link = (/** @type {number | undefined} */ revision) =>
      (revision ? [el('a', { class: 'link', href: href('transaction', { revision }) }, `revision ${revision}`)] : [])
    const release = t.kind === 'record' ? undefined : this.data?.details?.releases[0] // a record has versions of many commits
    const tagged = release && commitLink(release, 12)
    const refs = valuesOf(t, 'ref').filter((ref) => ref !== release?.commit)
    const wasCorrected = t.kind === 'bump' && this.data?.details?.releases.find((r) => r.corrected)
    return [
      fact('Reason', valuesOf(t, 'reason')),
      fact('Renamed', (t.renames ?? []).map(({ formerId, entityId }) => `${formerId} → ${entityId}`)),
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
      fact('Receipt', [el('small', {}, t.transactionId), proof(t)]),
    ]
  }
}
customElements.define('tes-transaction', TransactionView)
