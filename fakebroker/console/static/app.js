// Clicks, keys, the panel and the search.
import { $, $$, ask, cancel, complain, copy, hasDraft, parse, toast } from './dom.js';
import { begin, connect, pause, toggle } from './live.js';
import './forms.js';
import './draft.js';

let opener, pausedByPanel;

async function openPanel(link) {
  if (hasDraft()) return resume(), toast('Send or close your draft first.', true);
  const row = link.closest('#rows tr');
  if (!link.closest('#panel')) {
    opener = link;
    $('tr.picked')?.classList.remove('picked');
  }
  if (row) {
    row.classList.add('picked');
    holdRows();
  } else resume(); // a record that is sent now shall be seen
  $('#panel').replaceWith(parse(await ask(link.href, { purpose: 'panel' })));
  $('#panel [data-first]')?.focus();
  if ($('#panel [data-open]')) connect(); // the stream reports the end of its transaction
}

function holdRows() {
  pausedByPanel ||= $('#pause').dataset.state === 'live';
  pause(true);
}

function resume() {
  if (pausedByPanel) pause(false);
  pausedByPanel = false;
}

function closePanel() {
  cancel('panel');
  const { draft } = $('#panel');
  if (draft) return $('#panel').replaceWith(draft), $('[data-first]', draft).focus();
  $('#panel').replaceChildren();
  $('#panel').hidden = true;
  $('tr.picked')?.classList.remove('picked');
  const questioned = $('form[data-questioned]'); // the question is declined, so the form shows what is saved
  if (questioned) {
    delete questioned.dataset.questioned;
    questioned.reset();
    opener = $('input:not([type=hidden]), button', questioned);
  }
  opener?.focus({ preventScroll: true });
  resume();
}

function switchTheme() {
  const { dataset } = document.documentElement, system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const next = (dataset.theme || system) === 'dark' ? 'light' : 'dark';
  localStorage.theme = dataset.theme = next === system ? '' : next;
}

// A row that moves between press and release gets no click.
addEventListener('pointerdown', e => e.target.closest('#rows tr') && holdRows());

addEventListener('click', e => {
  if (e.ctrlKey || e.metaKey || e.shiftKey) return;
  const control = e.target.closest('a, button, input');
  if (!control) {
    const link = getSelection().isCollapsed && e.target.closest('tr')?.querySelector('a.row');
    if (link) link.focus(), link.click();
    return;
  }
  if (control.matches('[data-panel]')) openPanel(control).then(() => e.isTrusted && !e.detail && control.matches('.row') && $('#panel').focus(), complain);
  else if (control.matches('[data-copy]')) copy(control.dataset.copy);
  else if (control.matches('#close, [data-close]')) closePanel();
  else if (control.id === 'pause') pausedByPanel = false, toggle();
  else if (control.id === 'theme') switchTheme();
  else return;
  e.preventDefault();
});

// --- the search

const search = $('#find input');

async function find() {
  const q = search.value.trim();
  cancel('find');
  $('#found').replaceChildren(q && $('.hits', parse(await ask('/find?' + new URLSearchParams({ q }), { purpose: 'find' }))));
}

search.addEventListener('input', () => find().catch(complain));
search.form.addEventListener('submit', e => {
  e.preventDefault();
  find().then(() => $('#found a')?.click(), complain);
});
$('#found').addEventListener('mousedown', e => e.preventDefault()); // the list closes when the focus leaves

// --- keys

function step(list, by) {
  const at = list.findIndex(item => item === document.activeElement), from = at < 0 ? list.indexOf($('.picked a')) : at;
  const next = list[Math.max(0, from + by)];
  next?.focus();
  if (next?.matches('[data-panel]')) next.click();
}

// escape leaves a field, or else closes the panel. A question closes at once.
function escape(target, editing) {
  const leaves = editing && !$('form[data-questioned]') || target.closest('#find');
  if (!leaves) return closePanel();
  if (target.closest('.settings')) target.form.reset();
  target.blur();
}

addEventListener('keydown', e => {
  const { key, target } = e, arrow = { ArrowDown: 1, ArrowUp: -1 }[key], by = { j: 1, k: -1 }[key];
  const editing = target.matches('input:not([type=checkbox]), textarea, select'), control = $$('[data-key]').find(c => c.dataset.key === key);
  if (key === 'Enter' && (e.ctrlKey || e.metaKey) && editing) e.repeat || target.form.requestSubmit();
  else if (e.ctrlKey || e.metaKey || e.altKey) return;
  else if (key === 'Escape' && !$(':popover-open')) escape(target, editing);
  else if (arrow && target.closest('#find')) step([search, ...$$('#found a')], arrow);
  else if (editing) return;
  else if (by || arrow && target.matches('.row')) step($$('main a.row'), by ?? arrow);
  else if (key === '/') search.focus(), search.select();
  else if (key === '?') $('#keys').togglePopover();
  else if (control) control.matches('input') ? control.focus() : control.click();
  else return;
  e.preventDefault();
});

begin();
