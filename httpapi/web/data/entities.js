// The types of entities and their changes, and an index for searching entities and following their links.

/**
 * @typedef {{id: string, type: string, displayName: string, currentVersion: string, description?: string, displayInUi: boolean,
 *   scheme?: string, group?: string, parentVersionId?: string, updateStrategy: string, dependsOn?: {id: string, from: string}[],
 *   labels?: Record<string, string>, formerly?: string}} Entity
 * @typedef {{entityId: string, displayName: string, oldVersion: string | null, newVersion: string | null, cause?: string}} Change
 * @typedef {{revision: number, kind: string, timestamp: number, actor: string, reason?: string, changes: Change[]}} Update
 */

/**
 * @typedef {object} Index
 * @property {Entity[]} list all entities, sorted by id
 * @property {string[]} names the text that a search matches, for each entity in list
 * @property {Map<string, string[]>} dependents the ids of each entity's children and dependents
 * @property {Map<string | undefined, Entity[]>} groups the members of each group
 */

/** Entity types in display order. @type {Record<string, string>} */
export const types = {
  global: 'Global', component: 'Components', 'api-scope': 'APIs', 'cli-tool': 'Command-line tools', documentation: 'Documents',
}

/** Returns labels in the form KEY=VALUE. @param {Entity['labels']} labels */
export const labelTexts = (labels = {}) => Object.entries(labels).map(([key, value]) => `${key}=${value}`)

/** @param {Partial<Entity>} e */
export const searchText = (e) => [e.displayName, e.id, e.formerly, ...labelTexts(e.labels)].join(' ').toLowerCase()

/** @param {Iterable<Entity>} entities @returns {Index} */
export function buildIndex(entities) {
  const list = [...entities].sort((a, b) => (a.id < b.id ? -1 : 1))
  /** @type {Map<string, string[]>} */
  const dependents = new Map()
  const add = (/** @type {string | undefined} */ on, /** @type {string} */ id) => {
    if (!on) return
    const ids = dependents.get(on)
    if (ids) ids.push(id)
    else dependents.set(on, [id])
  }
  for (const { id, parentVersionId, dependsOn = [] } of list) {
    add(parentVersionId, id)
    for (const on of dependsOn) if (on.id !== parentVersionId) add(on.id, id)
  }
  const groups = Map.groupBy(list.filter((e) => e.group), (e) => e.group)
  return { list, names: list.map(searchText), dependents, groups }
}
