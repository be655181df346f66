// Tables of versions from the ledger.

import { columns, el, entityLink, href, refLink, tag, utc } from './dom.js'
import { store } from './store.js'

/**
 * @typedef {{entityId: string, version: string, state: string, revision: number, releaseTimestamp?: string, ref?: string,
 *   actor?: string, reason?: string, cause?: string}} Release
 */

export const releaseColumns = ['Version', 'Date', 'Ref', 'Reason', 'Links']

/** Returns the cells for releaseColumns. @param {Release} r @param {Release} [previous] the release to compare it with */
export function releaseCells(r, previous) {
  const released = r.state === 'released'
  const point = `${r.entityId}@${r.version}`
  const time = r.releaseTimestamp && utc(r.releaseTimestamp)
  return [
    el('td', { class: 'version' }, el('a', { href: r.revision > 0 && href('transaction', { revision: r.revision }) }, r.version),
      tag(!released && r.state)),
    el('td', { class: 'date', title: time }, time?.slice(0, 10)),
    el('td', { class: 'ref' }, refLink(r.ref)),
    el('td', { class: 'reason' }, r.reason && el('bdi', {}, r.reason), r.cause && el('small', {}, 'because of ', el('bdi', {}, store.name(r.cause)))),
    el('td', { class: 'links' }, released && [
      previous && el('a', { href: href('compare', { from: `${r.entityId}@${previous.version}`, to: point }),
        title: `What changed since ${previous.version}` }, 'Compare'), ' ',
      el('a', { href: href('at', { point }), title: `The registry when ${r.version} was released` }, 'Snapshot')]),
  ]
}

/** Returns a table of versions of several entities. @param {Release[]} releases */
export const releaseTable = (releases) => el('table', { class: 'releases' }, columns('Name', ...releaseColumns),
  el('tbody', {}, releases.map((r) => el('tr', {}, el('th', { scope: 'row' }, entityLink(r.entityId, store.name(r.entityId))), releaseCells(r)))))
