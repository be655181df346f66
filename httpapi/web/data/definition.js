// The definition of an entity, and the parts in which two people can edit it independently: each
// label, each dependency, and each other field. A part has a path, such as "group" or "labels.owner".

/**
 * An entity with "" for what it lacks. Only a new one has currentVersion. Fields that the page does
 * not know, such as files, pass through.
 * @typedef {Required<Omit<import('./entities.js').Entity, 'currentVersion' | 'formerly'>> & {currentVersion?: string} & Record<string, any>} Fields
 */

/** @type {Fields} */
export const blank = {
  id: '', displayName: '', description: '', type: 'component', scheme: '', displayInUi: true,
  parentVersionId: '', updateStrategy: 'linked-to-parent', dependsOn: [], group: '', labels: {}, files: [],
}

/** @param {unknown} a @param {unknown} b */
export const same = (a, b) => JSON.stringify(a) === JSON.stringify(b)

/** @param {Record<string, any>} entity from a response, or the request of a put @returns {Fields} */
export function fieldsOf(entity) {
  const fields = { ...blank, ...entity, currentVersion: undefined }
  if (!fields.parentVersionId) fields.updateStrategy = blank.updateStrategy // for the parent that it may get
  if (fields.scheme === 'semver') fields.scheme = '' // as in a response
  return fields
}

/** Returns labels in the order of a response, because fields are compared as JSON. @param {Map<string, string>} labels */
export const sortedLabels = (labels) => Object.fromEntries([...labels].sort(([a], [b]) => (a < b ? -1 : 1)))

/** @param {Fields} fields */
const labelsOf = (fields) => new Map(Object.entries(fields.labels))

/** @param {Fields} fields @param {Map<string, string>} [latestIds] replace the ids that they have as keys */
const dependenciesOf = (fields, latestIds) => new Map(fields.dependsOn.map(({ id, from }) => [latestIds?.get(id) ?? id, from]))

/** Returns the value of each part by its path. @param {Fields} fields @returns {Map<string, unknown>} */
export function partsOf(fields) {
  const parts = new Map(Object.entries(fields).filter(([name]) => name !== 'labels' && name !== 'dependsOn'))
  for (const [key, value] of labelsOf(fields)) parts.set(`labels.${key}`, value)
  for (const [id, from] of dependenciesOf(fields)) parts.set(`dependsOn.${id}`, from)
  return parts
}

/** @param {Map<string, unknown>} a @param {Map<string, unknown>} b */
const differingKeys = (a, b) => [...new Set([...a.keys(), ...b.keys()])].filter((key) => !same(a.get(key), b.get(key)))

/** Returns the paths of the parts that differ. @param {Fields} a @param {Fields} b */
export const differences = (a, b) => differingKeys(partsOf(a), partsOf(b))

/** Returns the ids of the dependencies that differ. @param {Fields} a @param {Fields} b */
export const differingDependencies = (a, b) => differingKeys(dependenciesOf(a), dependenciesOf(b))

/**
 * Applies what has changed from base to mine to a copy of theirs.
 * @param {Map<string, string>} base @param {Map<string, string>} mine @param {Map<string, string>} theirs
 */
function merge(base, mine, theirs) {
  const merged = new Map(theirs)
  for (const key of differingKeys(base, mine)) {
    const value = mine.get(key)
    if (value === undefined) merged.delete(key)
    else merged.set(key, value)
  }
  return merged
}

/**
 * Returns theirs with the edits that led from base to mine.
 * @param {Fields} base @param {Fields} mine @param {Fields} theirs
 * @param {Map<string, string>} latestIds of the edited dependencies, which may have been renamed since
 * @returns {Fields}
 */
export function rebase(base, mine, theirs, latestIds) {
  const edited = Object.entries(mine).filter(([name, value]) => !same(value, base[name]))
  const labels = merge(labelsOf(base), labelsOf(mine), labelsOf(theirs))
  const dependencies = merge(dependenciesOf(base, latestIds), dependenciesOf(mine, latestIds), dependenciesOf(theirs))
  return {
    ...theirs, ...Object.fromEntries(edited),
    labels: sortedLabels(labels), dependsOn: Array.from(dependencies, ([id, from]) => ({ from, id })),
  }
}
