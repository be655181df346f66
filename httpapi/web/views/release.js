// One reservation: the state of each package, why it has failed, and what to do next.

import { api } from '../data/api.js'
import { same } from '../data/definition.js'
import { store } from '../data/store.js'
import { Conflict, Writer } from '../data/writer.js'
import { copyButtons } from '../parts/command.js'
import { ask, conflictNotice } from '../parts/confirm.js'
import { columns, el, entities, entityLink, externalLink, fact, href, isWebAddress, patch, refLink, tag, utc, when } from '../parts/dom.js'
import { dependsOnLeases, failureText, jobNote, jobRuns, packagesOf, statusOf, statusTag } from '../parts/progress.js'
import { readNamed } from '../parts/receipts.js'
import { commitLink, repositoryLink } from '../parts/source.js'
import { View } from '../parts/view.js'

/** @typedef {import('../parts/progress.js').Reservation} Reservation */

const maxPackages = 500
const findTheCause = 'The error message is only in the job log. Fix the cause, and run the job again.'

/** @type {Record<string, string>} */
const tones = { released: 'good', uploaded: 'good', failed: 'bad' }

/** @typedef {Reservation & {named: string[]}} Data named are the entities for which ending it needs permission */

/** @extends {View<Data>} */
export class ReleaseView extends View {
  #content = el('div')
  #conflict = conflictNotice()

  constructor() {
    super()
    this.append(this.#conflict.element, this.#content, this.status)
  }

  get showsLeases() {
    return this.data !== undefined && dependsOnLeases(this.data)
  }

  async load() {
    const { reservation } = this.query
    if (!reservation) return undefined
    /** @type {Reservation} */
    const r = await api.get(`reservations/${encodeURIComponent(reservation)}`)
    const named = this.data?.named ?? await readNamed(r.reservation)
    return { ...r, named: named.includes('*') ? [r.reserved[0].entityId] : named } // a reservation outlives its receipt
  }

  render() {
    if (!this.query.reservation) return patch(this.#content, el('p', { class: 'empty' }, 'This URL does not specify a release.'))
    const r = this.data
    const noun = !r || r.release ? 'Release' : 'Reservation'
    patch(this.#content,
      el('div', { class: 'title' }, el('h2', {}, `${noun} ${this.query.reservation}`), r && statusTag(r)),
      r && el('div', { class: 'columns wide-first' },
        el('div', {},
          r.release && stages(r),
          el('section', { class: `card verdict ${statusOf(r)}`, 'aria-label': 'State' }, verdict(r), el('div', { class: 'actions' }, this.#actions(r))),
          packageTable(r)),
        el('dl', {}, facts(r))))
  }

  /** Only "tesd publish" commits its releases, because it also uploads what is missing and creates the tags. @param {Data} r */
  #actions(r) {
    const url = r.release?.url
    const allowed = store.mayBump(r.named)
    const open = r.state === 'open'
    const mayAbandon = allowed && (open || statusOf(r) === 'failed')
    const abandoned = !jobRuns(r) && (statusOf(r) === 'abandoned' || r.jobStatus === 'overtaken')
    const mayFree = allowed && abandoned && !r.release?.uploads?.length
    return [
      isWebAddress(url) && Object.assign(externalLink(url, 'Open the job'), { className: 'button main' }),
      allowed && (mayAbandon || abandoned) && !r.release && el('button', { type: 'button', onclick: () => this.#confirm(r, 'Commit') }, 'Commit'),
      mayFree && el('button', { type: 'button', onclick: () => this.#confirm(r, 'Free') }, 'Free its versions'),
      mayAbandon && el('button', { type: 'button', onclick: () => this.#confirm(r, 'Abandon') }, 'Abandon'),
      mayAbandon && el('small', {}, jobRuns(r)
        ? 'Abandoning it does not undo any uploads.'
        : 'Abandon it if nobody will finish it. That takes it off the list, but does not undo any uploads.'),
    ]
  }

  /** Asks for confirmation, and then ends a reservation. @param {Data} r @param {'Commit' | 'Abandon' | 'Free'} verb */
  #confirm(r, verb) {
    const commits = verb === 'Commit'
    const command = commits ? 'commit' : 'abandon'
    const [first] = r.reserved
    const mayReuse = !commits && !r.release?.uploads?.length
    const route = `reservations/${r.reservation}/${command}`
    const path = api.path(route)
    const flags = (/** @type {boolean} */ reuse) => (reuse ? { reuse } : {})
    /** A restored cluster can assign this number to another reservation. @type {Record<string, string>} */
    const identity = r.transactionId ? { 'Tes-Reservation-Id': r.transactionId } : {}
    const basis = new ShownReservation(r)
    const writer = new Writer()
    this.#conflict.hide()
    ask(this, {
      verb,
      subject: [el('bdi', {}, first.displayName), ` ${first.newVersion}`],
      effect: (reuse) => [
        commits ? commitEffect(r) : abandonEffect(r, reuse),
        r.reserved.length > 1 && ` The reservation covers ${entities(r.reserved.length)}.`],
      checkbox: mayReuse ? { label: reuseLabel(r), required: verb === 'Free', disabled: jobRuns(r) } : undefined,
      buttons: (reuse) => copyButtons({ route, body: flags(reuse), args: [command, String(r.reservation)], flags: flags(reuse) }, identity),
      writer,
      act: (reuse) => writer.sendIfUnchanged(basis, 'POST', path, flags(reuse), identity),
      onConflict: () => {
        this.data = basis.latest // the next question must be about this, even if loading is slow
        this.reload()
        this.#conflict.show(changeText(r, basis.latest), writer.doubt)
      },
    })
  }
}
customElements.define('tes-release', ReleaseView)

/** The Basis of a write that ends a reservation. A job that has run in between changes it, even if it has failed again. */
class ShownReservation {
  revision = 0
  /** The reservation as it was last read. @type {Data} */
  latest
  #shown
  /** The page may show another registry by the time that the write is repeated. */
  #routes = api.path('')

  /** @param {Data} shown */
  constructor(shown) {
    this.#shown = this.latest = shown
  }

  async catchUp() {
    // If the registry still has this revision at the write, it also had it at the second read.
    const { revision } = await api.json(`${this.#routes}registry?limit=1`)
    const stored = await api.json(`${this.#routes}reservations/${this.#shown.reservation}`)
    this.latest = { ...stored, named: this.#shown.named }
    if (!same(this.latest, this.#shown)) throw new Conflict()
    this.revision = revision
  }
}

/** Says what has happened to a reservation. @param {Reservation} shown @param {Reservation} latest */
function changeText(shown, latest) {
  const status = statusOf(latest)
  const news = status === statusOf(shown) ? '' : `: its state is now “${status}”`
  return `This ${latest.release ? 'release' : 'reservation'} has changed in the meantime${news}.`
}

/** @param {Reservation} r */
function reuseLabel(r) {
  if (jobRuns(r)) return 'Its versions cannot be reused while its job is running'
  // The cluster knows of a job only through its lease, and "tesd reserve" takes none.
  return `I have checked that ${r.release ? '' : 'no job is running and '}nothing was published: allow the versions to be reused`
}

/** Says what committing does. @param {Reservation} r */
const commitEffect = (r) => [
  jobRuns(r)
    ? [el('strong', {}, 'Its job is still running.'), ' The versions become current at once. If the job then fails, they stay so until you revert them.']
    : 'Commit once the release is published.',
  ' Entities that already have a higher version keep it.']

/** Says what abandoning does. @param {Reservation} r @param {boolean} reuse */
function abandonEffect(r, reuse) {
  const freeing = 'Another release can then get its versions. Check the package index first: a job can upload a package without reporting it.'
  if (['abandoned', 'overtaken'].includes(statusOf(r))) return freeing
  if (jobRuns(r)) return [el('strong', {}, 'Its job is still running.'), ' Abandoning does not stop it, and it can still publish and commit these versions.']
  const versions = reuse ? freeing : 'Its versions stay allocated, and it can still be finished.'
  return `This takes it off the list of running and failed releases. ${versions}`
}

/** Draws the way from the reservation to the finished release, and where this one stands. @param {Reservation} r */
function stages(r) {
  const uploads = r.release?.uploads?.length ?? 0
  const finished = r.state === 'committed' || r.state === 'reverted'
  const allUploaded = uploads === r.reserved.length
  const upload = { title: 'Upload', note: `${uploads} of ${r.reserved.length} uploads reported`, done: finished || allUploaded }
  const list = [{ title: 'Reserve', note: '', done: true }, upload, { title: 'Finish', note: '', done: finished }]
  const step = r.release?.failure?.step
  if (step && step !== 'upload') list.splice(allUploaded ? 2 : 1, 0, { title: step.charAt(0).toUpperCase() + step.slice(1), note: '', done: false })
  const at = list.find((stage) => !stage.done)
  const ended = step ? 'failed' : 'stopped' // a job that was killed may not have reached that stage
  const halted = r.state === 'open' || jobNote(r) ? 'running' : ended
  return el('ol', { class: 'stages', 'aria-label': 'Stages' }, list.map((stage) => {
    const state = stage.done ? 'done' : stage === at ? halted : 'waiting'
    return el('li', { class: state }, stage.title, el('span', { class: 'unseen' }, `, ${state}`), el('small', {}, stage.note))
  }))
}

/** Says what has happened, and what to do next. @param {Reservation} r */
function verdict(r) {
  /** @param {any} happened @param {any} next */
  const say = (happened, next) => [el('p', { class: 'happened' }, happened), el('h3', {}, 'What to do'), el('p', { class: 'next' }, next)]
  const failure = r.release?.failure && [failureText(r), ' ']
  const successor = r.release?.supersededBy
  const freed = r.release?.uploads?.length
    ? 'Its uploaded versions stay allocated. Any others can be allocated again.'
    : 'No upload was reported, and its versions can be allocated again.'
  if (r.jobGone) return say(jobNote(r), 'Check the package index. Commit it if its versions were published. Otherwise run the job again, or abandon it.')
  if (jobNote(r)) return say(jobNote(r), 'Nothing, or stop the job. It can still finish, and nobody else can free its versions until it has ended.')
  switch (statusOf(r)) {
    case 'failed':
      if (!r.release) return say(failureText(r), `${findTheCause} With the same idempotency key, it keeps these versions.`)
      return say(failureText(r), [`${findTheCause} `, el('code', {}, 'tesd publish'),
        ' keeps these versions and uploads only what is missing. If the fix needs a commit, push it: its release takes the place of this one.'])
    case 'running':
      if (!r.release) return say('A job is publishing these versions.', 'Nothing. If the job dies, the reservation stays open.')
      return say('A job is working on this release.', 'Nothing. If the job dies, the release fails when its lease expires.')
    case 'reserved':
      return say('These versions are reserved, so no other release can get them.', 'Commit the reservation once they are published, or abandon it.')
    case 'superseded':
      return say([failure, el('a', { class: 'link', href: href('release', { reservation: successor }) }, `Release ${successor}`), ' has taken its place.'],
        'Nothing. That release includes whatever this one left unfinished.')
    case 'overtaken':
      return say([failure, 'Each of its versions has since been recorded or followed by a higher one.'],
        'Nothing, unless this is a hotfix whose versions are still missing. A release of a higher line does not replace it, so run its job again.')
    case 'freed':
      if (!r.release) return say('It was abandoned, and its versions were freed. They can be allocated again.', 'Nothing.')
      return say([failure, freed], failure ? findTheCause : 'Nothing.')
    case 'closed':
      return say('A restore has closed it, because its versions may have gone to another job. They stay allocated.', 'Nothing. It can no longer be finished.')
    case 'abandoned':
      return say([failure, 'It was abandoned. Its versions were not freed, so later bumps skip them.'],
        r.release ? 'Nothing. Running its job again would still finish it.' : 'Nothing. You can still commit it if its versions were published, or else free them.')
    case 'reverted':
      return say('It was released, and later reverted in whole or in part.', 'Nothing. The page of each version says whether it was withdrawn.')
    default:
      return say('All its versions are released.', 'Nothing.')
  }
}

/** @param {Reservation} r */
function packageTable(r) {
  const packages = packagesOf(r).sort((a, b) => Number(b.state === 'failed') - Number(a.state === 'failed'))
  return [
    el('table', { class: 'packages' }, columns('Package', 'Version', 'State'), el('tbody', {}, packages.slice(0, maxPackages).map((p) => el('tr', {},
      el('th', { scope: 'row' }, entityLink(p.entityId, p.displayName)),
      el('td', {}, p.oldVersion && p.oldVersion !== p.newVersion && el('span', { class: 'old' }, `${p.oldVersion} → `), el('span', { class: 'version' }, p.newVersion)),
      el('td', { class: 'state' }, tag(p.state, tones[p.state])))))),
    packages.length > maxPackages && el('a', { class: 'link', href: href('transaction', { revision: r.reservation }) }, `Show all ${packages.length} versions`),
  ]
}

/** @param {Reservation} r */
function facts(r) {
  const time = (/** @type {number | undefined} */ at) => at && [utc(at), ', ', when(at)]
  const source = r.release?.source
  return [
    fact('Started', time(r.since)),
    fact('Ended', r.state !== 'open' && time(r.endedAt)),
    fact('Actor', r.actor),
    fact('Repository', source?.repository && repositoryLink(source.repository)),
    fact('Branch', source?.branch),
    fact('Started from', source ? commitLink(source, 12) : refLink(r.ref)),
    fact('Release commit', r.release?.commit !== source?.commit && commitLink({ ...source, commit: r.release?.commit }, 12)),
    fact('Reason', !source && r.reason),
    fact('Transaction', el('a', { class: 'link', href: href('transaction', { revision: r.reservation }) }, `revision ${r.reservation}`)),
  ]
}
