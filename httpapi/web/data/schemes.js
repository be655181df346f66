// What the page offers for each version scheme. Parsing and incrementing versions is left to the cluster.

/** @typedef {import('./entities.js').Entity} Entity */

const semver = ['patch', 'minor', 'major', 'prepatch', 'preminor', 'premajor', 'prerelease', 'release']

/** Returns the distinct scopes of an entity's scheme, the default first. @param {Entity} [entity] */
export function scopesOf(entity) {
  switch (entity?.scheme ?? 'semver') {
    case 'semver': case 'pep440': return semver
    case 'numeric': return ['next', 'patch', 'minor', 'major']
    default: return ['next']
  }
}

/** Reports whether an entity's scheme has release lines that can get hotfixes. @param {Entity} [entity] */
export const hasLines = (entity) => scopesOf(entity).includes('patch') || Boolean(entity?.scheme?.endsWith('MICRO'))

/** Returns a version's release line: "1.4.x" for 1.4.2, "2026.x" for 2026.12, and "" for a counter. @param {string} version @param {Entity} [entity] */
export function lineOf(version, entity) {
  const [, major, minor, more] = /^v?((?:\d+!)?\d+)(?:\.(\d+)(\.\d)?)?/.exec(version) ?? []
  if (!major) return ''
  if (more || (entity && scopesOf(entity) === semver)) return `${major}.${minor ?? 0}.x`
  return minor ? `${major}.x` : ''
}
