// What the page calls the parts of an entity's definition, and their values.

import { differences, fieldsOf, partsOf } from '../data/definition.js'
import { el, entities } from './dom.js'

/** The label of each field. @type {Record<string, string>} */
export const labels = {
  id: 'Id', currentVersion: 'Current version', displayName: 'Name', description: 'Description', scheme: 'Scheme', type: 'Type',
  displayInUi: 'Show it in the list of entities', parentVersionId: 'Parent', updateStrategy: 'Moves with its parent',
  dependsOn: 'Depends on', group: 'Group', labels: 'Labels',
  files: 'Files', formerly: 'Former id', apiEndpointPrefix: 'API prefix', cliCommandName: 'Command name',
}

/** The bumps that a dependent follows. @type {Record<string, string>} */
export const steps = { patch: 'any bump', minor: 'minor or major', major: 'major only' }

/** @param {string} path of a part */
export function partName(path) {
  const [, index, field] = /^files\[(\d+)\]\.?(.*)/.exec(path) ?? []
  if (index) return `File ${Number(index) + 1}${field && `, ${field}`}`
  const [, list, key] = /^(labels|dependsOn|files)\.(.*)/s.exec(path) ?? []
  if (!list) return labels[path] ?? path
  return `${{ labels: 'Label', dependsOn: 'Dependency on', files: 'File' }[list]} ${key}`
}

/** Reports whether a part is the flag of a file. @param {string} path */
const isRequired = (path) => /^files\[\d+\]\.required$/.test(path)

/** @param {string} path of a part @param {any} value */
export function partValue(path, value) {
  if (value === undefined) return 'removed'
  if (path === 'updateStrategy') return value === 'linked-to-parent' ? 'on' : 'off'
  if (path === 'displayInUi' || isRequired(path)) return String(value) === 'true' ? 'on' : 'off'
  if (path === 'files') return value.map((/** @type {{path: string}} */ file) => file.path).join(', ') || 'empty'
  if (path === 'scheme') return value || 'semver'
  return value === '' ? 'empty' : el('q', {}, el('bdi', {}, path.startsWith('dependsOn.') ? steps[value] : value))
}

/**
 * A value is missing if the part was not set. With oldOmitted, it was set to a text that the
 * history does not keep.
 * @typedef {{entityId: string, field: string, old?: string, oldOmitted?: boolean, new?: string}} Edit
 */

/**
 * Returns a line for each part that a put or an apply has changed.
 * @param {import('./receipts.js').Transaction} t @param {string[]} [ids] of the only entity to list
 */
export function editsOf(t, ids) {
  /** @type {Edit[] | undefined} */
  const edits = t.request.edits
  if (!edits) return unrecordedEdits(t)
  const renamed = new Set(t.renames?.map((rename) => rename.entityId)) // that has a line of its own
  const shown = edits.filter(({ entityId, field }) => (!ids || ids.includes(entityId)) && !(field === 'formerly' && renamed.has(entityId)))
  const lines = shown.map((edit) => [t.kind === 'apply' && !ids && [el('bdi', {}, edit.entityId), ' · '], editLine(edit)])
  return t.request.moreEdits ? [['More fields have changed than the history lists.'], ...lines] : lines
}

/** @param {Edit} edit */
function editLine({ field, oldOmitted, ...values }) {
  if (oldOmitted) return [`${partName(field)}: `, values.new !== undefined && 'changed to ', partValue(field, values.new)]
  const isElement = field.includes('.') && !isRequired(field)
  const unset = isElement ? undefined : '' // an element of a list is removed, and a field is empty
  const { old = unset, new: current = unset } = values
  return [`${partName(field)}: `, old !== undefined && [partValue(field, old), ' → '], partValue(field, current)]
}

/**
 * Reads a transaction from before feature level 11, which has no edits. If the history lacks the
 * earlier definition, the lines are those of all that the edit has set.
 * @param {import('./receipts.js').Transaction} t
 */
function unrecordedEdits({ kind, changes, request, previousRequest }) {
  const edited = changes.filter((c) => c.oldVersion && c.newVersion).length
  if (kind === 'apply' && edited > 0) return [[`The definition of ${entities(edited)} was changed. The history has only a hash of the applied file.`]]
  if (kind !== 'put' || !changes[0]?.oldVersion) return []
  const previous = JSON.parse(previousRequest ?? '{"files": []}')
  const before = fieldsOf({ ...previous, id: '' })
  const { scheme, group, formerly } = before // a put that omits one of these, or the labels, keeps it
  const after = fieldsOf({ scheme, group, formerly, labels: before.labels, ...request, id: '' })
  const old = partsOf(before)
  const current = partsOf(after)
  const lines = differences(before, after).map((path) => [
    `${partName(path)}: `, previousRequest && old.has(path) && [partValue(path, old.get(path)), ' → '], partValue(path, current.get(path))])
  return previousRequest ? lines : [['Its earlier definition has expired, or came from an apply or a rename, which store only a hash. After this edit, it had:'], ...lines]
}
