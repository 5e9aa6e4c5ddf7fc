// The stream of a page, and the live tail. live.go describes the events.
import { $, $$, ask, hasDraft, parse, morph } from './dom.js';

const KEEP = 200; // records.TailRows

let source, retry;
let cursor;       // where the tail goes on; undefined on pages without one
let paused;
let lost;         // why the page is not kept up to date, or undefined
let held;         // events with rows that are not shown yet, newest first
let parts;        // the last event with parts, if it is not shown yet
let resting;      // the page was just drawn
let waiting, total; // records: not shown yet, and since the page was opened

// begin starts again with what the page shows now.
export function begin() {
  cursor = $('#records')?.dataset.tail;
  held = [];
  waiting = total = 0;
  pause(false);
  connect();
}

// A browser has six connections for all tabs of a site, so a hidden tab gives up its stream. The cursor makes up for it.
export function connect() {
  disconnect();
  const address = $('main').dataset.live;
  if (!address || document.hidden) return;
  const open = [...new Set($$('[data-open]').map(mark => mark.dataset.open))].join();
  source = new EventSource(address + (cursor ? '&tail=' + cursor : '') + (open && '&open=' + open));
  const on = (name, handle) => source.addEventListener(name, e => handle(JSON.parse(e.data)));
  on('parts', html => { parts = html; draw() });
  on('rows', arrive);
  on('problem', text => $('#records .note').textContent = text);
  on('decided', showDecided);
  on('reload', advice => {
    disconnect();
    if (hasDraft()) showLost(advice);
    else location.reload();
  });
  source.onerror = () => {
    disconnect();
    retry = setTimeout(reconnect, 1000);
  };
}

/**
 * reconnect first asks why the stream has ended, which an EventSource does not say.
 * @returns {Promise<void>}
 */
async function reconnect() {
  const failed = source, error = await ask('/static/icon.svg').then(() => undefined, error => error);
  if (source !== failed) return; // another stream has begun meanwhile
  showLost(error?.status === 403 ? error.message : 'The console does not respond. This page tries again.');
  connect();
}

/** @param {string | undefined} why the page is not kept up to date */
function showLost(why) {
  lost = why;
  Object.assign($('#lost'), { textContent: why ?? '', hidden: !why });
  pause(paused);
}

/**
 * showDecided replaces the marks of a record whose transaction has ended.
 * @param {{at: string, html: string}} record
 */
function showDecided({ at, html }) {
  $(`#rows [data-open="${at}"]`)?.replaceWith(parse(html));
  const note = $(`#panel [data-open="${at}"]`);
  if (!note) return;
  const show = panel => note.isConnected && $('#panel').replaceWith(parse(panel));
  ask($('#shown').href).then(show, () => note.remove());
}

/** followMembers makes a plan again when the members that block it have left, or have joined. */
function followMembers() {
  const plan = $('#plan [data-members]'), form = $('#reset');
  if (plan && !form.ariaBusy && plan.dataset.members !== $('#facts').dataset.members) form.requestSubmit();
}

export function disconnect() {
  source?.close();
  parts = undefined;
  clearTimeout(retry);
  delete document.body.dataset.connected;
}

function arrive(news) {
  cursor = news.cursor;
  let rows = 0;
  held = [news, ...held].filter(({ count }) => (rows += count) - count < KEEP);
  waiting += news.count;
  total += news.count;
  draw();
}

// draw shows what has come. Then it rests for longer than the drawing took, so a busy topic never keeps the page from a click.
function draw() {
  if (resting || !parts && !waiting) return;
  const start = performance.now();
  resting = true;
  requestAnimationFrame(() => setTimeout(() => {
    setTimeout(() => { resting = false; draw() }, Math.min(2000, Math.max(200, 3 * (performance.now() - start))));
  }));
  if (waiting) pause(paused || $('#records').scrollTop > 40); // rows must not move while somebody reads them
  if (!parts) return;
  for (const part of [...parse(parts).children]) morph(document.getElementById(part.id), part);
  parts = undefined;
  if ($('#log')) followLog();
  followMembers();
  if (lost) showLost(undefined);
  document.body.dataset.connected = '';
}

// dropDeleted removes the rows of records that the topic no longer has.
function dropDeleted() {
  const starts = $('#log').dataset.starts.split('.');
  for (const row of [...$('#rows').rows]) {
    const [partition, offset] = row.dataset.at.split('/');
    if (BigInt(offset) < BigInt(starts[partition] || 0)) row.remove();
  }
}

// followLog keeps the rows true when records are deleted, or a partition gets its leader back.
function followLog() {
  dropDeleted();
  pause(paused);
  const away = element => element.dataset.away.split(', ').filter(Boolean), still = away($('#log'));
  if (paused || away($('#records')).every(partition => still.includes(partition))) return;
  $('#records').dataset.away = '';
  $('#pause').form.requestSubmit();
}

// pause holds the rows still, or lets them move. The stream goes on either way.
export function pause(yes) {
  const button = $('#pause');
  if (!button) return;
  paused = yes;
  button.dataset.state = !cursor || lost ? 'off' : paused ? 'paused' : 'live';
  $('b', button).textContent = lost ? 'Offline' : !cursor ? 'Go live' : paused ? 'Paused' : 'Live';
  if (!paused && waiting) show();
  const figure = n => n.toLocaleString('en-US');
  $('#count').textContent = [waiting ? `${figure(waiting)} waiting` : total && `${figure(total)} new`, `${$('#rows').rows.length} shown`,
    !$('#more').hidden && 'more may follow'].filter(Boolean).join(', ');
}

export function toggle() {
  const { form } = $('#pause');
  if (!cursor) {
    form.elements.from.value = '';
    return form.requestSubmit();
  }
  if (paused) $('#records').scrollTop = 0;
  pause(!paused);
}

function show() {
  const body = $('#rows'), overflow = body.rows.length + waiting > KEEP;
  const rows = [...parse(held.map(news => news.html).join('')).children].slice(0, KEEP);
  for (const row of rows) row.classList.add('new');
  setTimeout(() => rows.forEach(row => row.classList.remove('new')), 1500);
  body.prepend(...rows);
  dropDeleted();
  held = [];
  waiting = 0;
  if (!overflow) return;
  while (body.rows.length > KEEP) body.lastElementChild.remove();
  // "Older" has to begin right behind the last row of each partition.
  const before = cursor.split('.'), more = $('#more'), url = new URL(more.href);
  for (const row of body.rows) {
    const [partition, offset] = row.dataset.at.split('/');
    before[partition] = offset;
  }
  url.searchParams.set('cursor', before.join('.'));
  Object.assign(more, { href: url, hidden: false });
}

document.addEventListener('visibilitychange', connect);
