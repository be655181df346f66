// How far a release has got, and why it has stopped.

import { el, tag } from './dom.js'

/**
 * @typedef {{step: string, entityId?: string, exitStatus?: number}} Failure
 * @typedef {{source: {repository?: string, branch?: string, commit: string}, commit?: string, uploads?: {entityId: string}[],
 *   status?: string, failure?: Failure, url?: string, supersededBy?: number, runs?: string[]}} ReleaseState
 * @typedef {{reservation: number, transactionId?: string, actor: string, reason: string, ref: string, since: number, endedAt?: number,
 *   reserved: import('../data/entities.js').Change[], state: string, freed?: boolean, closed?: boolean, release?: ReleaseState,
 *   jobStatus?: string, jobGone?: boolean}} Reservation
 */

/**
 * Returns reserved, running, interrupted, failed, superseded, overtaken, abandoned, freed, closed, committed or reverted.
 * A reservation that no job holds has only a state.
 * @param {Reservation} r
 */
export function statusOf({ state, freed, closed, release, jobStatus, jobGone }) {
  if (jobGone) return 'interrupted'
  if (jobStatus === 'running' && state === 'abandoned') return state
  if (jobStatus) return jobStatus
  if (closed) return 'closed'
  if (freed) return 'freed'
  if (!release || state === 'reverted') return state === 'open' ? 'reserved' : state
  if (release.status) return release.status
  if (state === 'abandoned') return release.supersededBy ? 'superseded' : 'failed'
  return state === 'open' ? 'running' : state
}

/** Reports whether a job holds a lease, which it can even on an abandoned reservation. @param {Reservation} r */
export const jobRuns = (r) => r.jobStatus === 'running' || Boolean(r.release?.runs?.length)

/** Reports whether a job can take or lose a lease, and so change the status without a transaction. @param {Reservation} r */
export const dependsOnLeases = (r) => (r.state === 'open' ? !r.release : jobRuns(r))

/** @type {Record<string, string>} */
const tones = { failed: 'bad', interrupted: 'warn', running: 'busy', committed: 'good' }

/** @param {string} [status] see statusOf */
export const statusTone = (status = '') => tones[status]

/** @param {Reservation} r */
export const statusTag = (r) => tag(statusOf(r), statusTone(statusOf(r)))

/**
 * Returns the reserved versions, each with what became of it. The cluster knows only the uploads that a job has reported. A job
 * that is killed, or a command that publishes several packages and fails halfway, can have uploaded more.
 * @param {Reservation} r
 */
export function packagesOf(r) {
  const uploaded = new Set(r.release?.uploads?.map((upload) => upload.entityId))
  const stateOf = (/** @type {string} */ id) => {
    if (r.state === 'committed') return 'released'
    if (uploaded.has(id)) return 'uploaded'
    if (id === r.release?.failure?.entityId) return 'failed'
    return r.release ? 'upload not reported' : 'not released'
  }
  return r.reserved.map((change) => ({ ...change, state: stateOf(change.entityId) }))
}

/** Says what the job does, if the status alone would not tell. @param {Reservation} r */
export function jobNote(r) {
  if (r.jobGone) return 'Its job has gone without a result. It was killed, or cannot reach the cluster.'
  return jobRuns(r) && statusOf(r) === 'abandoned' ? 'It was abandoned, but its job is still running.' : undefined
}

/** Says why a release has failed. @param {Reservation} r */
export function failureText({ release, reason }) {
  if (!release) return 'Its job has failed.'
  if (!release?.failure) return reason ? ['The job stopped: ', el('bdi', {}, reason)] : 'The job stopped without recording a reason.'
  const { step, entityId, exitStatus } = release.failure
  return ['The step ', el('strong', {}, step), ' failed', entityId && [' for ', el('strong', {}, entityId)],
    exitStatus ? ` with exit status ${exitStatus}.` : '.']
}
