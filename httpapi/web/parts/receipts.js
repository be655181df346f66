// Reads transactions from their signed receipts, so that what the page marks as verified is what was signed.

import { api, APIError } from '../data/api.js'
import { renamesIn } from '../data/renames.js'
import { verify } from '../data/verify.js'
import { parts } from './changes.js'
import { el, tag } from './dom.js'
import { statusOf } from './progress.js'

/** @typedef {import('../data/entities.js').Change} Change */

/**
 * @typedef {object} Transaction
 * @property {number} revision
 * @property {string} kind
 * @property {string} transactionId
 * @property {number} timestamp
 * @property {string} actor
 * @property {import('./changes.js').Request} request for a commit or an abandon, merged over that of its reservation
 * @property {Change[]} changes
 * @property {Change[]} [allocated]
 * @property {Change[]} [reserved]
 * @property {import('../data/renames.js').Rename[]} [renames]
 * @property {string} problem why it is not verified, or ""
 * @property {boolean} [reverted] like the next three, it is known only for a transaction from
 *   the history
 * @property {number} [revertedIn] the revision of that revert
 * @property {string[]} [kept] the versions that the revert has skipped, as ID@VERSION
 * @property {string} [previousRequest] of the put that this one has replaced
 * @property {string} [state] of the reservation, if the transaction opened or abandoned one
 * @property {string} [status] of the same; see statusOf
 */

/** @typedef {Pick<Transaction, 'reverted' | 'revertedIn' | 'kept' | 'previousRequest'>} Related */

/** Picks what only other transactions can tell about one. @param {Related} t @returns {Related} */
export const relatedOf = ({ reverted, revertedIn, kept, previousRequest }) => ({ reverted, revertedIn, kept, previousRequest })

/** @type {Record<string, string>} */
const titles = {
  bump: 'Bump', batch: 'Batch', revert: 'Revert', reserve: 'Reservation', commit: 'Release', abandon: 'Abandoned release',
  record: 'Recorded', migrate: 'Import', apply: 'Apply', put: 'Edit', delete: 'Deletion',
  join: 'Continued release', progress: 'Progress', describe: 'Details', contents: 'Contents',
}

/** Reports whether a transaction has ended a release that failed. @param {Transaction} t */
export const isFailure = ({ kind, request, status = '' }) =>
  kind === 'abandon' && (Boolean(request.failure) || ['failed', 'superseded', 'overtaken'].includes(status))

/** @param {Transaction} t */
export function titleOf(t) {
  const { kind, request, changes, allocated, renames = [] } = t
  if (isFailure(t)) return 'Failed release'
  if (kind === 'contents' && request.replace) return 'Corrected contents'
  if (renames.length > 0) return 'Rename'
  if (kind === 'put' && !changes[0]?.oldVersion) return 'Creation'
  const hotfix = (kind === 'bump' || kind === 'commit') && allocated && changes.length === 0 && parts(request).some((part) => part.from)
  return hotfix ? 'Hotfix' : titles[kind] ?? kind
}

/** Returns the distinct reasons or refs of a transaction. @param {Transaction} t @param {'reason' | 'ref'} name @returns {string[]} */
export const valuesOf = (t, name) => [...new Set(parts(t.request).map((part) => part[name]).filter(Boolean))]

/** Says whether a transaction is reverted. @param {Transaction} t */
export const revertedTag = ({ reverted, kept }) => reverted && tag(kept ? 'partly reverted' : 'reverted')

/** Shows the result of verifying a transaction. @param {Transaction} t */
export const proof = ({ problem }) => (problem
  ? el('small', { class: !problem.startsWith('not verified') && 'bad' }, problem)
  : el('small', { class: 'verified', title: 'This browser verified the signature of the receipt' }, 'receipt verified'))

/** Swallows the error for something that history-keep has dropped. @param {unknown} error */
function expired(error) {
  if (!(error instanceof APIError && ['REVISION_COMPACTED', 'RESERVATION_NOT_FOUND'].includes(error.code))) throw error
}

/** @param {(import('../data/verify.js').Receipt & Related)[]} receipts @returns {Promise<Transaction[]>} */
async function parse(receipts) {
  const problems = receipts.length > 0 ? await verify(receipts) : []
  return receipts.map((receipt, i) => ({ ...JSON.parse(receipt.payload), ...relatedOf(receipt), problem: problems[i] }))
}

/** Returns a transaction, if the history still has it. @param {number} revision @returns {Promise<Transaction | undefined>} */
export async function readTransaction(revision) {
  const receipt = await api.get(`receipts/${revision}`).catch(expired)
  return receipt ? (await parse([receipt]))[0] : undefined
}

/** Parses receipts and completes each with its renames and its reservation. @param {import('../data/verify.js').Receipt[]} receipts */
export async function transactionsOf(receipts) {
  const transactions = await parse(receipts)
  const byRevision = new Map(transactions.map((t) => [t.revision, t]))
  const committed = new Set(transactions.filter((t) => t.kind === 'commit').map((t) => t.request.reservation))
  await Promise.all(transactions.map(async (t) => {
    t.renames = await renamesIn(t.changes, t.request.formerly)
    const number = reservationOf(t)
    if (!number) return
    if (t.kind !== 'commit') {
      const reservation = committed.has(number) ? { state: 'committed' } : await api.get(`reservations/${number}`).catch(expired)
      t.state = reservation?.state
      t.status = reservation && statusOf(reservation)
    }
    const reserve = byRevision.get(number) ?? await readTransaction(number)
    if (!reserve) return
    t.request = { ...reserve.request, ...t.request }
    t.problem ||= reserve.problem
  }))
  return transactions
}

/** @param {Transaction} t @returns {number | undefined} */
export const reservationOf = (t) => (t.kind === 'reserve' ? t.revision : t.request.reservation)

/** @param {number} revision @returns {Promise<Related>} */
export async function readRelated(revision) {
  const { events: [event] } = await api.get('history', { after: revision - 1, limit: 1, related: true })
  return relatedOf(event)
}

/**
 * Returns the revert of a transaction, if the history still has both.
 * @param {number} revision @returns {Promise<Transaction | undefined>}
 */
export async function readRevert(revision) {
  const { revertedIn } = await readRelated(revision).catch(expired) ?? {}
  return revertedIn ? readTransaction(revertedIn) : undefined
}

/**
 * Returns the entities for which the cluster requires permission to revert a transaction, or to end its reservation: those
 * that the original request has named. The id "*" stands for all, because only a pattern for all matches it.
 * @param {number} revision @param {Transaction} [t] that transaction, if it is known @returns {Promise<string[]>}
 */
export async function readNamed(revision, t) {
  const { kind, request } = t ?? await api.get(`receipts/${revision}`).then((receipt) => JSON.parse(receipt.payload), expired) ?? {}
  if (!request) return ['*']
  if (kind === 'revert') return readNamed(request.revision)
  if (kind === 'commit') return readNamed(request.reservation)
  const bumps = parts(request).filter((part) => !part.requests && !part.targets)
  return (request.versions ?? bumps).map((/** @type {{entityId?: string}} */ part) => part.entityId ?? '*')
}

export const pageSize = 100

/**
 * @typedef {{first: number, last: number, since?: number, until?: number}} Jump the revisions that
 *   a restore or a rollback has skipped, and the time that it has lost
 */

/** Returns a time with its seconds, because little may have been lost. @param {number} time */
const exactly = (time) => `${new Date(time).toISOString().slice(0, 19).replace('T', ' ')} UTC`

/** Says that an answer may be incomplete. @param {Jump} jump */
export const jumpNotice = ({ first, since, until }) => el('p', { class: 'notice warn' },
  el('strong', {}, `The cluster was restored or rolled back${first > 1 ? ` after revision ${first - 1}` : ''}.`),
  ` Changes from ${since ? `${exactly(since)} to` : 'before'} ${until ? exactly(until) : 'that'} may be missing.`)

/**
 * Returns the jumps that touch the period between two points, in either order.
 * @param {string} [since] @param {string} [until] defaults to now @returns {Promise<Jump[]>}
 */
export async function readJumps(since, until) {
  const read = (/** @type {string | undefined} */ start) => api.get('history', { since: start, until, limit: 1 })
  // A period can begin before the history, and then all of that counts.
  const page = await read(since).catch(expired) ?? await read(undefined).catch(expired)
  return page?.jumps ?? []
}

/**
 * @typedef {object} HistoryPage
 * @property {Transaction[]} transactions
 * @property {Jump[]} jumps
 * @property {number} revision of the registry when the oldest part of the page was read
 * @property {number} oldestRevision that the registry kept at that time
 */

/**
 * Returns the newest page of transactions that match a filter, newest first.
 * @param {Record<string, any>} filter @returns {Promise<HistoryPage>}
 */
export async function readHistory(filter) {
  const read = (/** @type {number | undefined} */ after) => api.get('history', { ...filter, after, receipts: true, related: true, last: pageSize })
  let response = await read(filter.after)
  const { events: receipts, jumps = [], revision, oldestRevision } = response
  while (response.next && receipts.length < pageSize) { // a response ends early if it gets too large
    response = await read(response.next)
    receipts.push(...response.events)
  }
  return { transactions: (await transactionsOf(receipts)).reverse(), jumps, revision, oldestRevision }
}

/**
 * Brings a page up to date by reading only the transactions that are new. If history-keep has
 * dropped some of the earlier ones, it reads the whole page again.
 * @param {HistoryPage} earlier @param {Record<string, any>} filter @returns {Promise<HistoryPage>}
 */
export async function extendHistory(earlier, filter) {
  const known = earlier.transactions
  if (known.length === 0) return readHistory(filter)
  const added = await readHistory({ ...filter, after: known[0].revision }).catch(expired)
  if (!added || added.oldestRevision > known[known.length - 1].revision) return readHistory(filter)
  const transactions = [...added.transactions, ...known].slice(0, pageSize)
  const start = transactions[pageSize - 1]?.revision ?? 0 // only a full page leaves jumps behind
  const byFirst = new Map([...earlier.jumps, ...added.jumps].map((jump) => [jump.first, jump]))
  const jumps = [...byFirst.values()].filter((jump) => jump.first > start)
  return { ...earlier, transactions, jumps }
}
