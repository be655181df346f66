// Orders the versions of a release by what caused what, and picks those that matter most.

/** @typedef {import('./feed.js').Release} Release */
/** @typedef {{release: Release, causes: Release[], follows: boolean}} Line follows says that it comes after a cause in the same release */
/** @typedef {{release: Release, causes: Link[], effects: Link[]}} Link */

/** Reports whether a version has a new major number, or notes that announce a breaking change, as those of 0.x do. @param {Release} r */
export function isBreaking({ step, previousVersion, notes = '' }) {
  const first = previousVersion === '0.0.0' // the placeholder of a package that has not been released
  return (step === 'major' && !first) || /^#+ (Breaking|Major) Changes\s*$/im.test(notes)
}

/** @param {Release} r */
function weight(r) {
  if (isBreaking(r)) return 2
  return r.step === 'minor' ? 1 : 0
}

/** @param {{ecosystem: string, name: string}} p */
const packageKey = (p) => `${p.ecosystem} ${p.name}`

/**
 * Connects each version with its causes among the others. The cluster stores the cause of a cascade. For a release of
 * "tesd publish", the causes are the packages that the version requires.
 * @param {Release[]} versions
 */
function connect(versions) {
  /** @type {Link[]} */
  const links = versions.map((release) => ({ release, causes: [], effects: [] }))
  const byId = new Map(links.map((link) => [link.release.entityId, link]))
  const byPackage = new Map(links.flatMap((link) => (link.release.packages ?? []).map((p) => [packageKey(p), link])))
  for (const link of links) {
    const { cause = '', requires = [] } = link.release
    const required = requires.map((p) => byPackage.get(packageKey(p)))
    for (const other of [byId.get(cause), ...required]) {
      if (!other || other === link) continue
      link.causes.push(other)
      other.effects.push(link)
    }
  }
  return links
}

/** Orders versions so that each follows its causes. Otherwise the largest step comes first. @param {Release[]} versions @returns {Line[]} */
export function causesFirst(versions) {
  const links = connect(versions.toSorted((a, b) => weight(b) - weight(a)))
  /** @type {Set<Link>} */
  const ordered = new Set()
  /** Adds a version, and then those that have waited only for it. @param {Link} link */
  const add = (link) => {
    if (ordered.has(link)) return
    ordered.add(link)
    for (const effect of link.effects) {
      if (effect.causes.every((cause) => ordered.has(cause))) add(effect)
    }
  }
  links.filter((link) => link.causes.length === 0).forEach(add)
  links.forEach(add) // what a cycle has left out
  return Array.from(ordered, ({ release, causes }, i) => ({ release, causes: causes.map((link) => link.release), follows: i > 0 && causes.length > 0 }))
}

/**
 * Shortens the result of causesFirst. Breaking versions are the last to go, and then those that follow no other one.
 * @param {Line[]} lines @param {number} min lines to keep @param {number} max lines to keep of those two kinds
 */
export function abridge(lines, min, max) {
  const important = new Set([...lines.filter(({ release }) => isBreaking(release)), ...lines.filter(({ follows }) => !follows)])
  const byImportance = [...important, ...lines.filter((line) => !important.has(line))]
  const kept = new Set(byImportance.slice(0, Math.max(min, Math.min(important.size, max))))
  return lines.filter((line) => kept.has(line))
}
