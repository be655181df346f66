// Tables of versions from the ledger.

import { api } from '../data/api.js'
import { store } from '../data/store.js'
import { becauseOf } from './changes.js'
import { columns, el, entityLink, href, refLink, tag, utc } from './dom.js'
import { firstNote } from './markdown.js'
import { commitLink } from './source.js'

/**
 * @typedef {{entityId: string, version: string, state: string, revision: number, releaseTimestamp?: string, ref?: string,
 *   actor?: string, reason?: string, cause?: string, registryId?: string, commit?: string, tag?: string, repository?: string,
 *   url?: string, notes?: string, packages?: {ecosystem: string, name: string}[], requires?: import('./dependencies.js').Requirement[]}} Release
 */

/** Returns the view that says most about a version: its details, or else its transaction. @param {Release} r */
export function versionHref({ registryId: registry = api.registry, entityId, version, commit, revision }) {
  if (commit) return href('version', { registry, entity: entityId, version })
  return revision > 0 && href('transaction', { registry, revision })
}

/** Sums a version up by its first note, or else by its reason and its cause in the open registry. @param {Release} r */
export function summaryOf({ notes, reason, cause }) {
  if (notes) return firstNote(notes)
  return [reason && el('bdi', {}, reason), cause && becauseOf(store.name(cause))]
}

export const releaseColumns = ['Version', 'Date (UTC)', 'Ref', 'Reason', 'Links']

/** Returns the cells for releaseColumns. @param {Release} r @param {Release} [previous] the release to compare it with */
export function releaseCells(r, previous) {
  const released = r.state === 'released'
  const point = `${r.entityId}@${r.version}`
  const time = r.releaseTimestamp && utc(r.releaseTimestamp)
  return [
    el('td', { class: 'version' }, el('a', { href: versionHref(r), class: Boolean(r.commit) && 'link' }, r.version),
      tag(!released && r.state)),
    el('td', { class: 'date', title: time }, time?.slice(0, 10)),
    el('td', { class: 'ref' }, commitLink(r) || refLink(r.ref)),
    el('td', { class: 'reason' }, summaryOf(r)),
    el('td', { class: 'links' }, released && [
      previous && el('a', { href: href('compare', { from: `${r.entityId}@${previous.version}`, to: point }),
        title: `What changed since ${previous.version}` }, 'Compare'), ' ',
      el('a', { href: href('at', { point }), title: `The registry when ${r.version} was released` }, 'Snapshot')]),
  ]
}

/** Returns a table of versions of several entities. @param {Release[]} releases */
export const releaseTable = (releases) => el('table', { class: 'releases' }, columns('Name', ...releaseColumns),
  el('tbody', {}, releases.map((r) => el('tr', {}, el('th', { scope: 'row' }, entityLink(r.entityId, store.name(r.entityId))), releaseCells(r)))))
