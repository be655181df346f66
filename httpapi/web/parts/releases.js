// Tables of versions from the ledger.

import { api } from '../data/api.js'
import { pointOf } from '../data/products.js'
import { store } from '../data/store.js'
import { becauseOf } from './changes.js'
import { columns, el, entityLink, href, refLink, tag, utc } from './dom.js'
import { firstNote } from './markdown.js'
import { commitLink } from './source.js'

/**
 * @typedef {{entityId: string, version: string, state: string, revision: number, releaseTimestamp?: string, ref?: string,
 *   actor?: string, reason?: string, cause?: string, registryId?: string, previousVersion?: string, commit?: string, tag?: string, repository?: string,
 *   corrected?: boolean, url?: string, notes?: string, packages?: {ecosystem: string, name: string}[], requires?: import('./dependencies.js').Requirement[]}} Release
 */

/** Returns the URL of a version's page. @param {{registryId?: string, entityId: string, version: string}} r */
export const versionHref = ({ registryId: registry = api.registry, entityId, version }) => href('version', { registry, entity: entityId, version })

/** Returns a link to a version, with the name of its entity. @param {import('../data/products.js').Pin} pin */
export const pinLink = (pin) => el('a', { class: 'link', href: versionHref(pin) }, el('bdi', {}, store.name(pin.entityId)), ` ${pin.version}`)

/**
 * Names the state of a version, unless it is released. A transaction is reverted, and its versions
 * are then withdrawn.
 * @param {{state: string}} r
 */
export function stateTag({ state }) {
  return state === 'reverted' ? tag('withdrawn', 'warn') : tag(state !== 'released' && state)
}

/** Says that an entity has another id now. @param {string} id the latest one */
export const renameNotice = (id) => el('p', { class: 'notice' }, 'This entity was renamed to ',
  el('a', { class: 'link', href: href('entity', { entity: id }) }, id), '.')

/** Sums a version up by its first note, or else by its reason and its cause in the open registry. @param {Release} r */
export function summaryOf({ notes, reason, cause }) {
  if (notes) return firstNote(notes)
  return [reason && el('bdi', {}, reason), cause && becauseOf(store.name(cause))]
}

export const releaseColumns = ['Version', 'Date (UTC)', 'Ref', 'Reason', 'Links']

/** Returns the cells for releaseColumns. @param {Release} r @param {string} [id] under which it is listed */
export function releaseCells(r, id = r.entityId) {
  const previous = r.previousVersion && { entityId: r.entityId, version: r.previousVersion }
  const released = r.state === 'released'
  const point = pointOf(r)
  const time = r.releaseTimestamp && utc(r.releaseTimestamp)
  return [
    el('td', { class: 'version' }, el('a', { href: versionHref(r), class: 'link' }, r.version),
      stateTag(r), r.corrected && el('small', {}, 'contents corrected'), r.entityId !== id && el('small', {}, `as ${r.entityId}`)),
    el('td', { class: 'date', title: time }, time?.slice(0, 10)),
    el('td', { class: 'ref' }, commitLink(r) || refLink(r.ref)),
    el('td', { class: 'reason' }, summaryOf(r)),
    el('td', { class: 'links' }, released && [
      previous && el('a', { href: href('compare', { from: pointOf(previous), to: point }),
        title: `What changed since ${previous.version}` }, 'Compare'), ' ',
      el('a', { href: href('at', { point }), title: `The registry when ${r.version} was released` }, 'Snapshot')]),
  ]
}

/** Returns a table of versions of several entities. @param {Release[]} releases */
export const releaseTable = (releases) => el('table', { class: 'releases' }, columns('Name', ...releaseColumns),
  el('tbody', {}, releases.map((r) => el('tr', {}, el('th', { scope: 'row' }, entityLink(r.entityId, store.name(r.entityId))), releaseCells(r)))))
