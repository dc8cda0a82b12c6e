// The one clock of a view: the position in its recording, and whether that position is moving.
//
// In a live lab the end of the timeline is the present. Playing there runs the simulation, and the
// player follows a little behind the newest frame, so that it can move smoothly between frames that
// arrive only ten times a second.
//
// At speed 1, every caption stays until it can be read (story.js). A simulation waits for that too:
// it runs only a little ahead of the picture. A lab in real time can't wait, so only its past is paced.

import { extendStory, pace, readingSeconds } from "./story.js";

export const SPEEDS = [0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60]; // SPEEDS in timed.py
const REPLAY_SECONDS = 12; // without its captions, a recording plays in about this time
const MOTION_MIN = 0.2; // display seconds; less than this would look frozen if it lasted a whole caption
const STEP_SECONDS_MIN = 4; // even under a short caption, a moving picture takes time to look at
const STEP_SHARE_SHOWN = 0.9; // how far into a step the step buttons stop
const STILL_SECONDS = 0.1; // a recording that is shorter, and has one caption, is a still picture
const FRAME_AGE_MAX = 1; // lab seconds for which a frame may stand in a paused picture
const CATCH_UP = 1.25; // how much faster than its simulation the player may move
// These are seconds of real time.
const SIMULATION_LAG = 0.2; // two steps of the simulation
const REAL_TIME_LAG = 0.4; // a lab in real time sends four frames a second
const LEAD_MAX = 0.5; // any further ahead, the simulation waits
const LAG_MAX = 2; // any further behind, the player jumps
const LAG_SMOOTHING = 0.17;
const IDLE_MAX = 1.5; // a lab in real time that sends nothing for this long has stopped

/**
 * @typedef {{frames: {time: number, state: any}[], events: any[], meta: Record<string, any>}} Recording
 * @typedef {{start(): void, stop(): void, setSpeed(speed: number): void}} Simulation
 * @typedef {(frame: Recording["frames"][0], index: number, now: number) => {caption: string}} Narrator
 */

export class Player {
  playing = false;
  /** The frame that is shown. */
  index = -1;
  /** Seconds since the first frame; with `steps`, the number of frames since then. */
  clock = 0;
  /** The lab time of the first frame. */
  zero = 0;
  /** Whether every frame takes one second, because the real times are too uneven to play. */
  steps = false;
  /** Whether the player shows the present of a live lab, rather than its past. */
  following = false;
  /** Whether the lab runs by itself, in real time. */
  realTime = false;
  /** @type {Simulation | null} The simulation that Play runs at the end of the timeline. */
  simulation = null;
  /** @type {(() => void) | null} Starts a recording's lab. Play does that if there is nothing to replay. */
  startLab = null;
  /** @type {number[]} The `clock` of each frame. */
  times = [];
  /** The reader's choice. It scales both the motion and the time for reading. */
  speed = 1;
  /** @type {Narrator | null} Returns the caption of any moment, without drawing it. */
  narrator = null;
  /** @type {Pick<import("./network-messages.js").Traffic, "between" | "advance">} Converts between lab time and display time. */
  motion = { between: (from, to) => to - from, advance: (time, seconds) => time + seconds };
  /** @type {number | null} The seconds that the caption still needs at speed 1; null after a jump. */
  unread = null;
  /** Whether the last tick was slowed down for its caption. */
  isSlowed = false;
  /** @type {import("./story.js").Step[]} */
  #story = [];
  /** @type {{count: number, last?: object}} the frames that `#story` covers */
  #covered = { count: 0 };
  /** @type {Recording["frames"]} the frames that `times` belongs to, since a recording changes in place */
  #measured = [];
  #wording = ""; // of the step that `unread` refers to
  #answersDue = 0; // updates to show at once, because one of them answers the reader
  #stopping = false; // the simulation was asked to stop, and a step may still arrive
  #pausedByReader = false;
  #animation = 0;
  #lag = 0;
  #idle = 0;

  /**
   * @param {Recording} recording
   * @param {() => void} onchange called whenever there is something new to draw
   * @param {boolean} live
   */
  constructor(recording, onchange, live) {
    this.live = live;
    this.onchange = onchange;
    this.recording = recording;
    this.#measure();
    const wanted = live && !this.steps ? 1 : recording.meta.speed ?? (this.steps ? 1 : this.seconds / REPLAY_SECONDS);
    this.baseRate = SPEEDS.find((speed) => speed >= wanted) ?? Math.max(...SPEEDS);
  }

  get last() { return this.times.length - 1; }
  get seconds() { return this.times[this.last] ?? 0; }
  /** The lab time at which the reader's clock says 0. With `meta.origin`, a recording leaves out its lab's setup. */
  get origin() { return this.recording.meta.origin ?? this.zero; }
  /** Seconds of the clock per real second, when nothing slows it down. */
  get rate() { return this.baseRate * this.speed; }
  get hasStory() { return this.last >= 0 && this.#captionAt(0) !== ""; }
  get stepIndex() { return Math.max(this.#stepBegun, 0); }
  /** This is -1 at the very start, if the first caption was too brief to be a step. */
  get #stepBegun() { return this.story.findLastIndex(({ from }) => from <= this.clock + 1e-9); }

  /** The steps of the whole recording. They are found on first use, since most views are never played. */
  get story() {
    const { frames } = this.recording;
    if (frames[this.#covered.count - 1] !== this.#covered.last) this.retell();
    // Numbers don't tick in a recording of steps, so there a new number is a new caption.
    extendStory(this.#story, this.times.slice(this.#covered.count), (time) => this.#captionAt(time), this.steps ? String : undefined);
    this.#covered = { count: this.times.length, last: frames[this.last] };
    return this.#story;
  }

  /** The first and the last frame of each step. */
  get keyFrames() {
    return this.story.flatMap(({ from, to }) => [from, to]).map((seconds) => this.recording.frames[this.#indexAt(seconds)]);
  }

  /** Whether the simulation has to wait for the picture. A click acts on the present, so that must stay close. */
  get isBehind() {
    if (!this.playing || !this.following || !this.hasStory) return false;
    return this.stepIndex < this.story.length - 1 || this.#distanceTo(this.seconds) > LEAD_MAX * this.rate;
  }

  /** Whether there is more to watch before the reader should act. A live lab says so in its frames. */
  get isMidStory() {
    const { frames, meta } = this.recording;
    if (this.following) return Boolean(frames[this.index]?.state?.is_mid_story);
    return this.index < this.last && this.index >= (meta.first_action?.frame ?? 0) && this.narrator !== null;
  }

  /** Forget the story, because the captions of its frames have changed. */
  retell() {
    this.#story = [];
    this.#covered = { count: 0 };
  }

  /** The lab time that is shown, in seconds. It advances continuously between frames. */
  get now() {
    return this.steps ? this.recording.frames[this.index]?.time ?? 0 : this.zero + this.clock;
  }

  /**
   * Take a recording that has grown or was replaced. A player that follows the lab keeps following.
   * @param {Recording} recording
   */
  update(recording) {
    const shownTime = this.times[this.index];
    const dropped = this.times[this.#measured.indexOf(recording.frames[0])] ?? 0; // if the timeline now begins later
    this.clock = Math.max(this.clock - dropped, 0);
    this.recording = recording;
    this.#measure();
    const wasThinned = (dropped > 0 || this.times[this.index] !== shownTime) && this.clock <= this.seconds;
    if (wasThinned) this.index = this.#indexAt(this.clock);
    if (this.following && this.realTime && !this.playing && !this.#pausedByReader) this.#animate();
    const isAnswer = this.#answersDue > 0;
    if (isAnswer) this.#answersDue -= 1;
    const staysPut = this.playing || this.#stopping || (this.realTime && this.#pausedByReader);
    const isPastEnd = this.index > this.last || this.clock > this.seconds;
    if (isPastEnd || (this.following && !staysPut)) this.seek(this.last);
    else if (isAnswer && this.following && this.playing) this.#moveTo(this.seconds);
    else this.onchange();
  }

  /** @param {number} seconds since the first frame */
  seekTime(seconds) {
    this.unread = null;
    this.following = this.live && seconds >= this.seconds - 1e-6;
    this.#moveTo(seconds);
  }

  /**
   * Go to a moment that the reader has picked. Where frames are far apart, that is the last one's own
   * moment, because its numbers would be false at any other.
   * @param {number} seconds since the first frame
   */
  pickTime(seconds) {
    const frameTime = this.times[this.#indexAt(Math.max(seconds, 0))] ?? seconds;
    this.seekTime(seconds - frameTime > FRAME_AGE_MAX ? frameTime : seconds);
  }

  /** @param {number} index of a frame */
  seek(index) {
    this.unread = null;
    this.index = Math.min(Math.max(index, 0), this.last);
    this.clock = this.times[this.index] ?? 0;
    this.following = this.live && this.index >= this.last;
    this.onchange();
  }

  /** Go back to the exact moment of the frame that is shown, since the clock also stops between frames. */
  snapToFrame() {
    this.clock = this.times[this.index] ?? 0;
    this.onchange();
  }

  /** @param {number} frames */
  step(frames) {
    this.pause();
    this.seek(this.index + frames);
  }

  /** @param {1 | -1} direction to the nearest frame at another time, since one at the same time wouldn't move the slider */
  stepTime(direction) {
    let frames = direction;
    while (Math.abs(this.times[this.index + frames] - this.times[this.index]) < 1e-9) frames += direction;
    this.step(frames);
  }

  /** @param {1 | -1} direction to the next or the previous caption, or else to that end; without captions, by a frame */
  stepCaption(direction) {
    const target = this.#stepBegun + direction;
    if (this.story[target]) this.showStep(target);
    else this.step(this.hasStory ? direction * Infinity : direction);
  }

  /**
   * Pause late in a step, because only then does the picture show what its caption says. At the very
   * end, a moving picture would already show the next step's cause, such as a timer that has run out.
   * @param {number} at the step's index in the story
   */
  showStep(at) {
    const { from, to } = this.story[at];
    this.pause();
    if (at === this.story.length - 1) this.seek(this.last);
    else this.seekTime(this.steps ? Math.floor(to) : from + STEP_SHARE_SHOWN * (to - from));
  }

  play() {
    this.#pausedByReader = false;
    if (this.following && (this.simulation || this.realTime)) this.simulation?.start();
    else if (this.last < 1) return;
    else if (this.index >= this.last) this.seek(0);
    if (!this.following) this.index = this.#indexAt(this.clock); // of several frames at one time, playback shows the last
    this.#animate();
  }

  pause() {
    if (this.playing && this.following && this.simulation) {
      this.#stopping = true;
      this.simulation.stop();
    }
    this.#pausedByReader = true;
    this.playing = false;
    this.onchange();
  }

  toggle() {
    if (this.playing) {
      this.pause();
      if (this.clock - this.times[this.index] > FRAME_AGE_MAX) this.snapToFrame();
    } else if (this.startLab && this.seconds < STILL_SECONDS && this.story.length <= 1) this.startLab();
    else this.play();
  }

  /** @param {number} speed */
  setSpeed(speed) {
    this.speed = speed;
    this.simulation?.setSpeed(speed);
  }

  /** Show the present as soon as the next frames arrive. A reader who acts has finished reading. */
  follow() {
    this.#wording = this.story[this.stepIndex]?.wording ?? "";
    this.unread = 0;
    this.#answersDue = Math.max(this.#answersDue, 1) + 1; // a step may be on its way before the answer
    if (!this.following) this.playing = false;
    this.following = true;
    this.#pausedByReader = false;
  }

  /** @param {boolean} running whether the simulation runs, as Python reports it */
  setRunning(running) {
    if (this.#stopping) this.#stopping = running;
    else if (running && !(this.playing && this.following)) {
      if (!this.following) this.seek(this.last);
      this.#animate();
    } else if (!running && this.playing && this.following) {
      this.playing = false;
      this.seek(this.last);
    }
  }

  #measure() {
    const { frames, meta } = this.recording;
    this.#measured = [...frames];
    this.steps = meta.pace === "steps";
    this.zero = this.steps ? 0 : frames[0]?.time ?? 0;
    this.times = frames.map((frame, index) => (this.steps ? index : frame.time - this.zero));
  }

  /** @param {number} seconds */
  #moveTo(seconds) {
    this.clock = Math.min(Math.max(seconds, 0), this.seconds);
    this.index = this.#indexAt(this.clock);
    this.onchange();
  }

  /** @param {number} seconds since the first frame */
  #indexAt(seconds) {
    const next = this.times.findIndex((time) => time > seconds + 1e-9);
    return next < 0 ? this.last : next - 1;
  }

  /** @param {number} seconds since the first frame */
  #captionAt(seconds) {
    if (!this.narrator) return "";
    const index = this.#indexAt(seconds);
    const frame = this.recording.frames[index];
    return this.narrator(frame, index, this.steps ? frame.time : this.zero + seconds).caption;
  }

  /** @param {number} seconds since the first frame */
  #distanceTo(seconds) {
    return Math.max(this.motion.between(this.zero + this.clock, this.zero + seconds), 0);
  }

  /**
   * Spend a tick on the caption, and return the clock after it. That is at most the start of the next step.
   * @param {number} elapsed seconds of real time
   * @param {number} rate at speed 1
   */
  #read(elapsed, rate) {
    const [step, next] = this.story.slice(this.stepIndex);
    if (this.clock < step.from - 1e-9) return step.from;
    const left = this.#distanceTo(step.to);
    if (this.unread === null || step.wording !== this.#wording) {
      const isAlmostOver = this.unread === null && this.clock > step.from + 1e-3 && left < MOTION_MIN;
      const looking = step.caption && !this.steps ? STEP_SECONDS_MIN : 0;
      this.unread = isAlmostOver ? 0 : Math.max(readingSeconds(step.caption), looking);
      this.#wording = step.wording;
    }
    // The last caption of a replay stays anyway.
    const tick = { elapsed: elapsed * this.speed, rate, left, unread: next || this.simulation ? this.unread : 0 };
    const distance = pace(tick);
    this.isSlowed = distance < (tick.elapsed * this.baseRate) / 2;
    this.unread = Math.max(this.unread - tick.elapsed, 0);
    if (tick.unread <= tick.elapsed && distance > left - 1e-9) return next?.from ?? this.seconds;
    return this.motion.advance(this.zero + this.clock, distance) - this.zero;
  }

  #animate() {
    cancelAnimationFrame(this.#animation);
    this.playing = true;
    this.#lag = this.#idle = 0;
    let before = performance.now();
    /** @param {number} now */
    const tick = (now) => {
      if (!this.playing) return;
      this.#animation = requestAnimationFrame(tick);
      const elapsed = Math.max(now - before, 0) / 1000;
      before = now;
      if (this.following) this.#trail(elapsed);
      else this.#replay(elapsed);
    };
    this.#animation = requestAnimationFrame(tick);
    this.onchange();
  }

  /** @param {number} elapsed seconds of real time */
  #replay(elapsed) {
    const clock = this.#read(elapsed, this.baseRate);
    this.following = this.live && clock >= this.seconds;
    this.#moveTo(clock);
    if (this.clock < this.seconds || !this.playing) return;
    if (this.simulation) this.simulation.start();
    else if (!this.realTime) this.pause();
  }

  /**
   * Move at a rate proportional to the distance from the newest frame. That settles at the rate at
   * which the lab really advances, even on a machine that is too slow for the chosen speed.
   * @param {number} elapsed seconds of real time
   */
  #trail(elapsed) {
    const behind = this.seconds - this.clock;
    const speed = this.realTime ? 1 : this.speed;
    this.#idle = behind > 0 ? 0 : this.#idle + elapsed;
    this.#lag += (behind - this.#lag) * Math.min(elapsed / LAG_SMOOTHING, 1);
    if (!this.simulation && this.#idle > IDLE_MAX) this.playing = false;
    const trailing = this.clock + (elapsed * this.#lag) / (this.realTime ? REAL_TIME_LAG : SIMULATION_LAG);
    this.isSlowed = false;
    if (this.steps || behind > LAG_MAX * Math.max(speed, 1)) {
      this.#lag = 0;
      this.#moveTo(this.seconds);
    } else if (this.simulation && this.hasStory) {
      const haste = this.recording.frames[this.index].state?.haste ?? 1; // a lab can hurry through a wait
      const paced = this.#read(elapsed, CATCH_UP * haste);
      this.#moveTo(this.isBehind ? paced : Math.min(paced, trailing));
    } else this.#moveTo(trailing);
  }
}
