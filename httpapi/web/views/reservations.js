// The open reservations and the failed releases: versions that are allocated but not yet released.

import { api, queryString } from '../data/api.js'
import { all } from '../parts/choice.js'
import { el, href, patch, when } from '../parts/dom.js'
import { dependsOnLeases, failureText, jobNote, packagesOf, statusOf, statusTag } from '../parts/progress.js'
import { View } from '../parts/view.js'

/** @typedef {import('../parts/progress.js').Reservation & {registryId: string}} Reservation */

const pageSize = 100 // cards
const maxNames = 3 // on a card

/**
 * Returns all unfinished reservations: the failed ones first, and then the newest. The cluster lists the oldest first.
 * @param {string} [registry] defaults to all; else it must be the open one
 */
export async function readUnfinished(registry) {
  const path = registry ? api.path('reservations') : '/reservations'
  /** @type {Reservation[]} */
  const found = []
  for (let after = ''; ;) {
    const { reservations, next } = await api.json(path + queryString({ state: 'unfinished', after }))
    found.push(...reservations.map((/** @type {object} */ r) => ({ registryId: registry, ...r })))
    if (!next) break
    after = next
  }
  const failed = (/** @type {Reservation} */ r) => Number(statusOf(r) === 'failed')
  return found.sort((a, b) => failed(b) - failed(a) || b.since - a.since)
}

/** @param {Reservation[]} reservations */
export const unfinishedCards = (reservations) => el('ul', { class: 'cards' }, reservations.map(card))

/** @param {Reservation} r */
function card(r) {
  const packages = packagesOf(r)
  const failedFirst = packages.toSorted((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'))
  const names = failedFirst.slice(0, maxNames).map((p, i) => [i > 0 && ', ', el('span', {}, `${p.displayName} ${p.newVersion}`)])
  const uploaded = packages.filter((p) => p.state === 'uploaded').length
  const status = statusOf(r)
  return el('li', { id: `reservation-${r.registryId}-${r.reservation}` },
    el('a', { class: `card ${status}`, href: href('release', { registry: r.registryId, reservation: r.reservation }) },
      el('div', { class: 'summary' }, statusTag(r), el('strong', { class: 'kind' }, r.registryId), el('small', {}, when(r.endedAt ?? r.since))),
      el('p', {}, names, packages.length > maxNames && ` and ${packages.length - maxNames} more`),
      r.release && el('div', { class: 'progress' }, el('progress', { max: packages.length, value: uploaded, 'aria-label': 'Reported uploads' }),
        el('small', {}, `${uploaded} of ${packages.length} uploads reported`)),
      el('small', {}, status === 'failed' ? failureText(r) : jobNote(r) ?? [`Started by ${r.actor}. `, el('bdi', {}, r.reason)])))
}

/** @extends {View<Reservation[]>} */
export class Reservations extends View {
  #list = el('div')

  constructor() {
    super()
    this.append(el('div', { class: 'title' }, el('h2', {}, 'Running and failed')), this.status, this.#list)
  }

  get across() {
    return this.query.registry === all
  }

  get showsLeases() {
    return Boolean(this.data?.some(dependsOnLeases))
  }

  load() {
    return readUnfinished(this.across ? '' : this.query.registry)
  }

  render() {
    if (!this.data) return patch(this.#list)
    const wanted = Number(this.query.page)
    const first = wanted < this.data.length ? wanted : 0 // the list may have become shorter
    const reservations = this.data.slice(first, first + pageSize)
    const next = first + pageSize < this.data.length && first + pageSize
    patch(this.#list,
      reservations.length === 0 ? el('p', { class: 'empty' }, 'No release is running, and none has failed.') : unfinishedCards(reservations),
      this.pager(next, { first: 'First page', more: 'More' }))
  }
}
customElements.define('tes-reservations', Reservations)
