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

/** @param {Entity} e */
const searchText = (e) => [e.displayName, e.id, e.formerly, ...labelTexts(e.labels)].join(' ').toLowerCase()

/** @param {string} text */
const wordsOf = (text) => text.split(/\s+/).filter(Boolean)

/** Returns a test for a label. Like the cluster, it compares whole values, but not the spaces in them. @param {string} label KEY=VALUE */
function labelTest(label) {
  const [key] = label.split('=')
  const wanted = wordsOf(label.slice(key.length + 1)).join(' ')
  return (/** @type {Entity} */ { labels = {} }) => Object.hasOwn(labels, key) && wordsOf(labels[key]).join(' ') === wanted
}

/**
 * Returns a test for whether the entity at a position of the index matches all terms of a filter. A term is a label, as in
 * "tesd list --label", or else a word that occurs in the entity's names or labels.
 *
 * A value can have spaces, so "owner=web team" may be one term or two. The longest label that any entity has decides.
 * @param {string} filter @param {Index} index @returns {(position: number) => boolean}
 */
export function filterTest(filter, { list, names }) {
  /** @type {((position: number) => boolean)[]} */
  const tests = []
  const words = wordsOf(filter)
  while (words.length > 0) {
    let length = 1
    if (words[0].indexOf('=') > 0) {
      const labelOf = (/** @type {number} */ n) => labelTest(words.slice(0, n).join(' '))
      length = words.length
      while (length > 1 && !list.some(labelOf(length))) length--
      const hasLabel = labelOf(length)
      tests.push((i) => hasLabel(list[i]))
    } else {
      const word = words[0].toLowerCase()
      tests.push((i) => names[i].includes(word))
    }
    words.splice(0, length)
  }
  return (i) => tests.every((test) => test(i))
}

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
