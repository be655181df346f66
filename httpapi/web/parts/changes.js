// The versions of a transaction or a preview, arranged by cause.

import { store } from '../data/store.js'
import { el, entityLink } from './dom.js'
import { List, versionCell } from './list.js'

/** @typedef {import('../data/entities.js').Change} Change */
/** @typedef {import('../data/renames.js').Rename} Rename */
/** @typedef {Change & {note?: string, formerId?: string, isSkipped?: boolean}} Row */
/** @typedef {{entityId?: string, targets?: Request[], requests?: Request[]} & Record<string, any>} Request */

/** Flattens a request into itself, the bumps of a batch, and all targets. @param {Request} request @returns {Request[]} */
export const parts = (request) => [request, ...[...(request.requests ?? []), ...(request.targets ?? [])].flatMap(parts)]

/** Returns the entities that a request names. @param {Request} request */
export const named = (request) => parts(request).flatMap((part) => part.entityId ?? [])

/** Replaces the creation and the deletion of each rename with one row, which comes first. @param {Change[]} changes @param {Rename[]} renames */
function foldRenames(changes, renames) {
  if (renames.length === 0) return changes
  const byId = new Map(changes.map((c) => [c.entityId, c]))
  const renamed = renames.flatMap(({ entityId, formerId }) => {
    const created = byId.get(entityId)
    return created ? { ...created, formerId, oldVersion: byId.get(formerId)?.oldVersion ?? null } : []
  })
  const ids = new Set(renames.flatMap(({ entityId, formerId }) => [entityId, formerId]))
  return [...renamed, ...changes.filter((c) => !ids.has(c.entityId))]
}

/**
 * Returns every version that a write allocated or moved, with its cause.
 * @param {{kind?: string, changes: Change[], allocated?: Change[], reserved?: Change[],
 *   renames?: Rename[], kept?: string[]}} result
 * @param {Request} request
 * @returns {Row[]}
 */
export function versionsOf({ kind = 'bump', changes, allocated, reserved, renames = [], kept }, request) {
  const all = allocated ?? reserved ?? foldRenames(changes, renames)
  const current = new Set(changes.map((c) => `${c.entityId} ${c.newVersion}`))
  const moved = new Set(all.map((c) => c.entityId))
  const roots = new Set(named(request))
  const cascades = roots.size > 0 && ['bump', 'batch', 'reserve', 'commit', 'abandon'].includes(kind)
  /** A registry without dependencies records no causes, because each is the entity's parent. @param {string} id */
  const implied = (id) => {
    if (!cascades || roots.has(id)) return undefined
    const parent = store.entities.get(id)?.parentVersionId
    if (parent && moved.has(parent)) return parent
    const [root] = roots
    return roots.size === 1 && moved.has(root) ? root : undefined // the commit of a reservation can name the root by a newer id
  }
  const pending = ['reserve', 'join', 'progress', 'abandon'].includes(kind)
  return all.map((c) => {
    const row = { ...c, cause: c.cause ?? implied(c.entityId) }
    if (kept?.includes(`${c.entityId}@${c.newVersion}`)) return { ...row, note: 'not reverted', isSkipped: true }
    if (kept) return { ...row, note: 'withdrawn' }
    if (pending || kind === 'contents' || current.has(`${c.entityId} ${c.newVersion}`)) return row
    if (kind === 'record') return { ...row, note: 'recorded', oldVersion: null } // a record has no base version
    return { ...row, note: 'not current' }
  })
}

/** Says why an entity has moved. @param {string} name of the cause */
export const becauseOf = (name) => el('small', {}, 'because of ', el('bdi', {}, name))

export const skippedRemark = () => el('small', {}, 'it had changed before the revert')

/** @param {string} formerId */
export const renamedFrom = (formerId) => el('small', {}, 'renamed from ', el('bdi', {}, formerId))

/** Orders rows depth first, each below its cause. @param {Row[]} rows */
export function byCause(rows) {
  const nodes = rows.map((row, key) => ({ row, key, depth: -1, effects: /** @type {number[]} */ ([]) }))
  // A batch can move an entity repeatedly. The cause is its latest move so far, or else its first.
  const latest = new Map(nodes.toReversed().map((node) => [node.row.entityId, node]))
  const roots = []
  for (const node of nodes) {
    const cause = latest.get(node.row.cause ?? '')
    if (cause) cause.effects.push(node.key)
    else roots.push(node)
    latest.set(node.row.entityId, node)
  }
  const ordered = []
  const stack = [...roots, ...nodes].reverse().map((node) => ({ node, depth: 0 })) // all nodes, so that a cycle hides none
  for (let top; (top = stack.pop());) {
    const { node, depth } = top
    if (node.depth >= 0) continue
    node.depth = depth
    ordered.push(node)
    for (const key of node.effects.toReversed()) stack.push({ node: nodes[key], depth: depth + 1 })
  }
  return ordered
}

/** Returns a table for the result of byCause. @param {string} label @returns {List<{row: Row, key: number, depth: number}>} */
export const changeList = (label) => new List(label, ['Name', 'Old', 'New'],
  ({ row, key, depth }) => [`${label} ${key}`, row, depth, row.cause && store.name(row.cause)],
  ([, { entityId, displayName, oldVersion, newVersion, note, formerId, isSkipped }, depth, causeName]) => {
    const [link, id] = entityLink(entityId, displayName)
    const remark = (isSkipped && skippedRemark()) || (causeName ? becauseOf(causeName) : formerId && renamedFrom(formerId))
    return el('tr', {},
      el('th', { scope: 'row' }, el('div', { class: 'tree' }, Array.from({ length: Math.min(depth, 6) }, () => el('i')),
        el('div', {}, link, remark || id))),
      versionCell('old', oldVersion),
      versionCell('new version', newVersion, note && el('small', {}, note)))
  })
